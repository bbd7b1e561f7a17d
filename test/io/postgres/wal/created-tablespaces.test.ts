import { expect, test } from '@jest/globals';
import { scanSegment } from '#io/postgres/wal/segment.ts';
import { buildFiller, createLogWriter, SWITCH } from '#test/support/postgres/log-writer.ts';

test('a created tablespace is found, also if its record crosses into the next segment', () => {
  const body = Buffer.concat([Buffer.from([1, 64, 0, 0]), Buffer.from('/mnt/new disk\0')]);
  const create = { manager: 5, operation: 0, data: Buffer.concat([Buffer.from([255, body.length]), body]) };

  for (let before = 3800; before < 4000; before += 8) {
    const { append, segments } = createLogWriter({ first: 1, segmentBytes: 4096, pageBytes: 1024 });
    for (const record of [buildFiller(before), create, SWITCH]) append(record);

    const found = segments.flatMap((segment, index) => scanSegment(segment, segments[index + 1]).tablespaces);
    expect({ before, found }).toMatchObject({ before, found: [{ oid: 16_385, location: '/mnt/new disk' }] });
  }
});
