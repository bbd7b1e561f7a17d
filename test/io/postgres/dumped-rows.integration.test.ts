import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { readDumpRows } from '#io/postgres/dumped-rows.ts';
import { captureRejection } from '../../support/errors.ts';

const environment = process.env;

async function* inPieces(bytes: Buffer, size: number): AsyncGenerator<Uint8Array> {
  // Like a file's reader, one buffer for all pieces.
  const buffer = Buffer.alloc(size);
  for (let at = 0; at < bytes.length; at += size) {
    const count = bytes.copy(buffer, 0, at, at + size);
    yield buffer.subarray(0, count);
  }
}

const rowsOf = (dump: AsyncIterable<Uint8Array> | string, tables: readonly string[] = ['box']) =>
  Array.fromAsync(readDumpRows(dump, tables, { environment }));

const COPY = 'COPY public.box (id, name) FROM stdin;';
const PLAIN = `--
-- PostgreSQL database dump
--

CREATE TABLE public.box (
    id integer,
    name text
);

COPY public.other (id, name) FROM stdin;
7\tnot asked for
\\.

${COPY}
1\tBüro\\tZürich
2\t\\N
\\.

-- PostgreSQL database dump complete
`;
const EXPECTED = [
  { database: '', table: 'box', row: { id: '1', name: 'Büro\tZürich' } },
  { database: '', table: 'box', row: { id: '2', name: null } },
];

/** More rows than facts may have. */
const MANY = 5000;

const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const testRecorded = fixtures === undefined ? test.skip : test;
/** An archive of `pg_dump`. */
const recorded = (): Promise<Buffer> => readFile(join(fixtures ?? '', 'canton/a-participant.dump'));

describe('the rows of tables in a dump', () => {
  let folder: string;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-rows-'));
  });
  afterAll(() => rm(folder, { recursive: true, force: true }));
  const file = async (name: string, bytes: Buffer | string): Promise<string> => {
    await writeFile(join(folder, name), bytes);
    return join(folder, name);
  };

  test.each([1, 13, 100_000])('a dump’s rows are read from plain SQL in chunks of %i bytes', async (size) => {
    expect(await rowsOf(inPieces(Buffer.from(PLAIN), size))).toEqual(EXPECTED);
  });

  test('a dump’s rows are read from a file, compressed or not', async () => {
    expect(await rowsOf(await file('a.sql', PLAIN))).toEqual(EXPECTED);
    expect(await rowsOf(await file('a.sql.gz', gzipSync(PLAIN)))).toEqual(EXPECTED);
  });

  test('any number of rows can be read from a dump', async () => {
    const rows = Array.from({ length: MANY }, (_, id) => `${id}\tbox\n`).join('');
    const found = await rowsOf(inPieces(Buffer.from(PLAIN.replace('1\t', `${rows}1\t`)), 1000));
    expect(found).toHaveLength(MANY + EXPECTED.length);
    expect(found[MANY - 1]).toEqual({ database: '', table: 'box', row: { id: String(MANY - 1), name: 'box' } });
  });

  testRecorded('table rows can be read from a custom-format dump (needs LEDGERHOLD_FIXTURES)', async () => {
    const found = await rowsOf(inPieces(await recorded(), 1000), ['common_node_id']);
    expect(found.map(({ row }) => row['identifier'])).toEqual(['participant1']);
  });

  testRecorded(
    'reading rows from a custom-format dump fails if its input stream fails (needs LEDGERHOLD_FIXTURES)',
    async () => {
      const archive = await recorded();
      const source = async function* () {
        yield archive.subarray(0, archive.length / 2);
        throw new Error('the file was changed');
      };
      expect(await captureRejection(rowsOf(source(), ['common_node_id']))).toMatchObject({
        message: 'the file was changed',
      });
    },
  );

  test('each row read from a dump of a whole PostgreSQL server is labeled with its database', async () => {
    const server = `--\n\\connect a\n${PLAIN}\\connect b\n${PLAIN}`;
    const found = await rowsOf(await file('all.sql', server));
    expect(found.map(({ database, row }) => [database, row['id']])).toEqual([
      ['a', '1'],
      ['a', '2'],
      ['b', '1'],
      ['b', '2'],
    ]);
  });

  testRecorded('a pg_dump archive is closed if reading its rows stops early (needs LEDGERHOLD_FIXTURES)', async () => {
    const archive = await recorded();
    let isClosed = false;
    const source = async function* () {
      try {
        yield archive;
      } finally {
        isClosed = true;
      }
    };
    for await (const _ of readDumpRows(source(), ['common_static_strings'], { environment })) break;
    expect(isClosed).toBe(true);
  });

  test.each([
    ['truncated within the rows', PLAIN.slice(0, PLAIN.indexOf('2\t')), 'DumpDamaged'],
    ['with INSERTs', `--\nINSERT INTO public.box VALUES (1, 'a');\n`, 'UnsupportedDump'],
    ['compressed by xz', Buffer.from('fd377a585a00', 'hex'), 'UnsupportedDump'],
    ['with CRLF line endings', PLAIN.replaceAll('\n', '\r\n'), 'UnsupportedDump'],
    ['that is not a dump', 'hello', 'NotADump'],
    ['with a damaged archive', `PGDMP\x01\x0e\0\x04\x08\x01${'\0'.repeat(10)}`, 'DumpDamaged'],
  ])('reading rows fails for a dump %s', async (what, bytes, name) => {
    expect(await captureRejection(rowsOf(await file(what, bytes)))).toMatchObject({ name });
  });

  test('reading rows fails for a folder without a dump', async () => {
    expect(await captureRejection(rowsOf(folder))).toMatchObject({ name: 'NotADump' });
    expect(await captureRejection(rowsOf(join(folder, 'nothing')))).toMatchObject({ name: 'FileUnreadable' });
  });
});
