import { expect, test } from '@jest/globals';
import { scanSegment } from '#io/postgres/wal/segment.ts';
import { buildCommit, buildFiller, createLogWriter, SWITCH } from '#test/support/postgres/log-writer.ts';

/** Segments of four pages. */
const createWriter = () => createLogWriter({ first: 1, segmentBytes: 4096, pageBytes: 1024 });

function scanAll(segments: readonly Buffer[]) {
  const scans = segments.map((segment, index) => scanSegment(segment, segments[index + 1]));
  return {
    times: scans.flatMap(({ commits }) => commits.map(({ time }) => time)),
    unread: scans.flatMap(({ unreadFrom }) => unreadFrom ?? []),
  };
}

test('the commits after a cut record are found, wherever the crash has cut it', () => {
  for (let before = 24; before < 4200; before += 8)
    for (const pages of [1, 2, 6]) {
      const { append, segments } = createWriter();
      for (const record of [buildCommit(1000), buildFiller(before)]) append(record);
      append(buildFiller(9000), pages);
      for (const record of [buildCommit(2000), buildCommit(3000), SWITCH]) append(record);

      expect({ before, pages, ...scanAll(segments) }).toEqual({ before, pages, times: [1000, 2000, 3000], unread: [] });
    }
});

test('a commit or a switch may cross into the next segment', () => {
  for (let before = 3800; before < 4000; before += 8) {
    const { append, segments } = createWriter();
    for (const record of [buildFiller(before), buildCommit(1000), SWITCH]) append(record);

    expect({ before, ...scanAll(segments) }).toEqual({ before, times: [1000], unread: [] });
  }
});

test('a commit that a crash has cut does not count', () => {
  const { append, segments } = createWriter();
  append(buildFiller(1024 - 40 - 32));
  append(buildCommit(1000), 1);
  for (const record of [buildCommit(2000), SWITCH]) append(record);

  expect(scanAll(segments)).toEqual({ times: [2000], unread: [] });
});

test('a commit that ends in the next segment asks for that one', () => {
  const { append, segments } = createWriter();
  for (const record of [buildFiller(4096 - 40 - 3 * 24 - 32), buildCommit(1000)]) append(record);

  expect(scanSegment(segments[0] ?? Buffer.alloc(0))).toMatchObject({ commits: [], needsNext: true });
});

test.each<[string, (segment: Buffer, at: number) => unknown]>([
  ['a wrong link', (segment, at) => segment.writeUInt8(1, at + 8)],
  ['a changed time', (segment, at) => segment.writeUInt8(1, at + 30)],
  ['zeros', (segment, at) => segment.fill(0, at)],
])('a segment cannot be read from a commit with %s on', (_, damage) => {
  const { append, segments } = createWriter();
  append(buildCommit(1000));
  const lsn = append(buildCommit(2000));
  for (const record of [buildCommit(3000), SWITCH]) append(record);
  for (const segment of segments) damage(segment, lsn % 4096);

  expect(scanAll(segments)).toEqual({ times: [1000], unread: [lsn] });
});

test('a page whose flag is damaged is not taken for a crash', () => {
  const { append, segments } = createWriter();
  const lsn = append(buildFiller(1500));
  for (const record of [buildCommit(1000), SWITCH]) append(record);
  segments[0]?.writeUInt16LE(0, 1024 + 2);

  expect(scanAll(segments)).toEqual({ times: [], unread: [lsn] });
});
