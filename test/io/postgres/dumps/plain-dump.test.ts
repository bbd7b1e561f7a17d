import { describe, expect, test } from '@jest/globals';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import { DumpDamaged, UnsupportedDump } from '#io/postgres/errors.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';

const HEAD = `--
-- PostgreSQL database dump
--

\\restrict abc

-- Dumped from database version 18.3
-- Dumped by pg_dump version 18.4

SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;

CREATE FUNCTION app.trap() RETURNS void
    LANGUAGE sql
    AS $_$
INSERT INTO app.box (id, name, size) VALUES (99, 'not a row', 99);
COPY app.box (id) FROM stdin;
$_$;

CREATE TABLE app."Box ""1" (
    id integer NOT NULL,
    name text DEFAULT 'a;
INSERT INTO app.box VALUES (1);'::text,
    size bigint,
    twice bigint GENERATED ALWAYS AS ((size * 2)) STORED
);

COMMENT ON TABLE app."Box ""1" IS 'it''s -- no comment; $_$';

--
-- Data for Name: Box "1; Type: TABLE DATA; Schema: app; Owner: me
--

`;
const TAIL = `
--
-- PostgreSQL database dump complete
--

\\unrestrict abc

`;
const COPY = `COPY app."Box ""1" (id, name, size) FROM stdin;
1\tone\\ttab\t9
2\t\\N\t10
3\tünï;'\\\\\t-7
\\.
`;
const INSERTS = `INSERT INTO app."Box ""1" (id, name, size) VALUES (1, 'one	tab', 9);
INSERT INTO app."Box ""1" (id, name, size) VALUES (2, NULL, 10),
	(3, 'ünï;''\\', -7);
`;
/** Without column names, a row also has a value for each generated column. */
const NAMELESS = INSERTS.replaceAll(' (id, name, size)', '').replaceAll(/\)(?=[;,]\n)/g, ', DEFAULT)');
const questions = [
  { table: 'Box "1', columns: ['id', 'name'] },
  { table: 'none', columns: ['id'] },
];
const answers = {
  'Box "1': [
    {
      schema: 'app',
      status: 'rows',
      rows: [
        { id: '1', name: 'one\ttab' },
        { id: '2', name: null },
        { id: '3', name: "ünï;'\\" },
      ],
    },
  ],
  none: [],
};

const read = (text: string, queries = questions, size = 50) =>
  summarizeDump('pg_dump-plain', splitIntoChunks(Buffer.from(text), size), queries);

describe('a plain SQL dump', () => {
  test.each([
    ['COPY', COPY],
    ['INSERT', INSERTS],
    ['INSERT without names', NAMELESS],
  ])(
    'reading a plain SQL dump finds rows written as %s, and ignores text that only resembles rows',
    async (_, data) => {
      for (const size of [1, 7, 10_000]) {
        const { summary, facts } = await read(HEAD + data + TAIL, questions, size);
        expect(facts).toEqual(answers);
        expect(summary).toMatchObject({ database: null, createdAt: null, serverVersion: '18.3', dumpVersion: '18.4' });
      }
    },
  );

  test('reading a plain SQL dump skips the rows of unneeded tables, however the input is chunked', async () => {
    const tricky = COPY.replace('one', '\\\\.').replace('\\.\n', 'x\\.\n\\.x\n\\.\n');
    const all = HEAD + tricky + TAIL;
    for (let size = 1; size < 12; size += 1) {
      expect((await read(all, [], size)).summary).toMatchObject({ entries: 1, bytes: Buffer.byteLength(all) });
    }
  });

  test('the largest value of a column can be read from a plain SQL dump without restoring it', async () => {
    const largest = [{ table: 'Box "1', columns: [], max: 'size' }];
    for (const data of [COPY, INSERTS]) {
      const { facts } = await read(HEAD + data + TAIL, largest);
      expect(facts).toEqual({ 'Box "1': [{ schema: 'app', status: 'rows', rows: [{ size: '10' }] }] });
    }
  });

  test('a plain SQL dump can be read even if one INSERT holds a 10 MB value', async () => {
    const data = INSERTS.replace('one', `\\x${'ab'.repeat(10_000_000)}`);
    const { facts } = await read(HEAD + data + TAIL, [{ table: 'Box "1', columns: ['id'] }], 1_000_000);
    expect(facts['Box "1']).toMatchObject([{ rows: [{ id: '1' }, { id: '2' }, { id: '3' }] }]);
  });

  test.each([
    ['COPY', 'COPY app.block (number) FROM stdin;\n7\n\\.\n'],
    ['INSERT', 'INSERT INTO app.block VALUES (7);\n'],
  ])(
    'reading a plain SQL dump finds a partition’s rows when %s loads them through the parent table',
    async (_, data) => {
      const tables = `CREATE TABLE app.block (
    number bigint
)
PARTITION BY RANGE (number);

CREATE TABLE app.block_1 (
    number bigint
);

ALTER TABLE ONLY app.block ATTACH PARTITION app.block_1 FOR VALUES FROM ('0') TO ('10');

-- Data for Name: block_1; Type: TABLE DATA; Schema: app; Owner: me
`;
      const { facts } = await read(tables + data + TAIL, [{ table: 'block', columns: ['number'] }]);
      expect(facts).toEqual({ block: [{ schema: 'app', status: 'rows', rows: [{ number: '7' }] }] });
    },
  );

  test('querying a dump for a generated column reports that the dump has no such column', async () => {
    const { facts } = await read(HEAD + COPY + TAIL, [{ table: 'Box "1', columns: ['twice'] }]);
    expect(facts).toEqual({ 'Box "1': [{ schema: 'app', status: 'no-such-column', column: 'twice' }] });
  });

  test('a plain SQL dump counts as damaged without its closing line, wherever it is cut', async () => {
    const bytes = Buffer.from(HEAD + COPY + TAIL);
    const closed = bytes.indexOf('dump complete\n') + 'dump complete\n'.length;
    for (let length = 0; length < closed; length += 1) {
      const reading = summarizeDump('pg_dump-plain', splitIntoChunks(bytes.subarray(0, length), 200), []);
      await expect(reading).rejects.toThrow(DumpDamaged);
    }
  });

  test('a plain SQL dump counts as damaged if it continues after its last line', async () => {
    await expect(read(`${HEAD}${COPY}${TAIL}SELECT 1;\n`)).rejects.toThrow('continues after its last line');
    await expect(read(HEAD + COPY + TAIL + HEAD + COPY + TAIL)).rejects.toThrow(DumpDamaged);
  });

  test.each([
    ['in another encoding', HEAD.replace('UTF8', 'LATIN1') + COPY],
    ['with escapes in its strings', HEAD.replace('strings = on', 'strings = off') + COPY],
    ['of several databases', `${HEAD}\\connect other\n`],
    ['without rows', HEAD.slice(0, HEAD.indexOf('--\n-- Data for'))],
  ])('a plain SQL dump %s is reported as unsupported, not as damaged', async (_, text) => {
    await expect(read(text + TAIL)).rejects.toThrow(UnsupportedDump);
  });
});
