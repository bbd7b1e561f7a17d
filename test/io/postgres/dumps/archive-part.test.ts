import { describe, expect, test } from '@jest/globals';
import { openCustomFormatArchive } from '../../../../src/io/postgres/dumps/archive-part.ts';
import { readDumpSummaryAndFacts } from '../../../../src/io/postgres/dumps/reader.ts';
import { writeArchive } from '../../../support/archive-writer.ts';
import { collect, splitIntoChunks } from '../../../support/bytes.ts';

const entries = [
  { kind: 'ENCODING', tag: 'ENCODING', sql: "SET client_encoding = 'UTF8';\n" },
  { kind: 'TABLE', schema: 'app', tag: 'box', sql: 'CREATE TABLE app.box (\n    id integer\n);\n' },
  { kind: 'TABLE', schema: 'app', tag: 'bin', sql: 'CREATE TABLE app.bin (\n    id integer\n);\n' },
  {
    kind: 'TABLE DATA',
    schema: 'app',
    tag: 'box',
    copy: 'COPY app.box (id) FROM stdin;\n',
    rows: ['7\n', '\\.\n\n\n'],
  },
];

describe('a part of an archive', () => {
  test.each([12, 14, 15, 16])(
    'is an archive of version 1.%i again, with other SQL where that was asked for',
    async (minor) => {
      const whole = writeArchive({ minor, compression: 'none', entries });
      const archive = await openCustomFormatArchive(splitIntoChunks(whole, 100));
      expect(archive.head.entries.map(({ owner, needs }) => [owner, needs])).toEqual(
        entries.map(() => ['owner', [7, 8]]),
      );
      const [encoding, box, , rows] = archive.head.entries;
      if (encoding === undefined || box === undefined || rows === undefined) throw new Error('entries are missing');
      const wanted = [
        { entry: encoding },
        { entry: box, sqlPrefix: 'SELECT 1;\n', defaultTablespace: true },
        { entry: rows },
      ];
      const part = await collect(archive.streamEntries(wanted));
      const again = await openCustomFormatArchive(splitIntoChunks(part, 100));
      expect(again.head.entries.map(({ tag, sql }) => [tag, sql])).toEqual([
        ['ENCODING', entries[0]?.sql],
        ['box', `SELECT 1;\n${entries[1]?.sql}`],
        ['box', ''],
      ]);
      await again.close();
      const { facts } = await readDumpSummaryAndFacts('pg_dump-custom', splitIntoChunks(part, 100), [
        { table: 'box', columns: ['id'] },
      ]);
      expect(facts).toEqual({ box: [{ schema: 'app', status: 'rows', rows: [{ id: '7' }] }] });
    },
  );

  test('lets go of its source, also if nobody reads on', async () => {
    let open = true;
    const source = async function* () {
      try {
        yield* splitIntoChunks(writeArchive({ minor: 14, compression: 'none', entries }), 50);
      } finally {
        open = false;
      }
    };
    const archive = await openCustomFormatArchive(source());
    expect(open).toBe(true);
    await archive.close();
    expect(open).toBe(false);
  });
});
