import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { openCustomFormatArchive } from '#io/postgres/dumps/open-archive.ts';
import { verifyGivenDump } from '#io/postgres/imports/given-dump.ts';
import { splitPlainDumpIntoParts } from '#io/postgres/imports/scan-sql.ts';
import { convertFile } from '#test/support/postgres/imported.ts';

const header = (name: string, type: string): string =>
  `--\n-- ${type === 'TABLE DATA' ? 'Data for ' : ''}Name: ${name}; Type: ${type}; Schema: public; Owner: node\n--\n\n`;
const TABLE = `${header('t', 'TABLE')}CREATE TABLE public.t (\n    a text\n);\nALTER TABLE public.t OWNER TO node;\n`;
const ROWS = `${header('t', 'TABLE DATA')}COPY public.t (a) FROM stdin;\n\\\\! in a row\n-- Name: x\n\\.\n\n`;
const dump = (body: string, before = ''): string =>
  `--\n-- PostgreSQL database dump\n--\n\n\\restrict k3y\n\nSET client_encoding = 'UTF8';\nSET transaction_timeout = 0;\n${before}${body}--\n-- PostgreSQL database dump complete\n--\n\n\\unrestrict k3y\n\n`;

describe('importing a plain SQL dump', () => {
  let folder = '';
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-given-'));
  });
  afterAll(() => rm(folder, { recursive: true }));

  async function convert(sql: string): Promise<Buffer> {
    await writeFile(join(folder, 'dump'), sql);
    return convertFile(join(folder, 'dump'));
  }

  test('importing plain SQL drops psql commands and --clean statements, and keeps data that only resembles them', async () => {
    const comment = "COMMENT ON TABLE public.t IS 'it''s\n\\connect other\n';\n";
    const body = `${TABLE}${header('TABLE t', 'COMMENT')}${comment}${ROWS}`;
    const bytes = await convert(dump(body, 'DROP DATABASE ledger;\n'));
    const { head } = await openCustomFormatArchive(Readable.from([bytes]));
    expect(head.entries).toMatchObject([
      { kind: 'ENCODING' },
      { kind: 'TABLE', id: 2, owner: 'node', section: 'before', sql: 'CREATE TABLE public.t (\n    a text\n);\n' },
      { kind: 'COMMENT', sql: comment, needs: [2] },
      { kind: 'TABLE DATA', section: 'rows', copy: 'COPY public.t (a) FROM stdin;\n', needs: [2] },
    ]);
    expect(bytes.toString()).toContain('\\\\! in a row\n-- Name: x\n\\.\n');
    expect(bytes.toString()).not.toMatch(/restrict|DROP DATABASE|transaction_timeout/);
  });

  test.each([
    ['UTC', 'Z'],
    ['+0545', '+0545'],
    ['-03', '-03'],
    ['IST', ''],
  ])('an imported dump’s creation time keeps its time zone (%s), unless that is ambiguous', async (zone, offset) => {
    await writeFile(join(folder, 'dump'), dump(TABLE, `-- Started on 2026-11-21 08:00:00 ${zone}\n`));
    const options = { queries: [], environment: {}, signal: AbortSignal.any([]) };
    expect((await verifyGivenDump(join(folder, 'dump'), options)).createdAt).toBe(`2026-11-21T08:00:00${offset}`);
  });

  test('SQL statements are split the same way whatever the chunk boundaries', async () => {
    const bytes = Buffer.from(dump(TABLE + ROWS));
    const scan = async (pieces: readonly Buffer[]): Promise<string> => {
      const parts = await Array.fromAsync(splitPlainDumpIntoParts(Readable.from(pieces)));
      return parts
        .map((part) => (part.kind === 'rows' ? part.bytes.toString() : `<${part.kind} ${part.text}>`))
        .join('');
    };
    expect(await scan(Array.from(bytes, (byte) => Buffer.of(byte)))).toBe(await scan([bytes]));
  });

  test.each([
    ['a psql meta-command', dump(`${TABLE}\\! true\n`), 'does not write there: \\! …'],
    ['a change of database', dump(`${TABLE}\\connect other\n${ROWS}`), 'does not write there: \\connect …'],
    ['a meta-command inside a statement', dump(`${TABLE}SELECT 1 \\g out\n;\n`), 'does not write there: SELECT …'],
    [
      'a meta-command after an escaped quote',
      dump(`${TABLE}SELECT E'\\'' \\g out ';\n`),
      'does not write there: SELECT …',
    ],
    ['a statement among rows', dump(`${TABLE}${ROWS}TRUNCATE public.t;\n`), 'does not write there: TRUNCATE …'],
    ['a statement before the first entry', dump(TABLE, "CREATE ROLE x PASSWORD 'y';\n"), ': CREATE ROLE …'],
    ['two databases', dump(TABLE) + dump(TABLE), 'several databases'],
    ['a whole server', `--\n-- PostgreSQL database cluster dump\n--\n${dump(TABLE)}`, 'several databases'],
    ['rows without their table', dump(ROWS), 'the rows of public.t, but not the table'],
    [
      'no last line',
      dump(TABLE + ROWS).split('-- PostgreSQL database dump complete')[0] ?? '',
      'without its last line',
    ],
    ['half of its rows', dump(TABLE + ROWS).split('in a row')[0] ?? '', 'without its last line'],
    ['text after its last line', `${dump(TABLE)}SELECT 1;\n`, 'continues after its last line'],
  ])('importing a plain SQL dump is refused if it contains %s', async (_, sql, message) => {
    await expect(convert(sql)).rejects.toThrow(message);
  });
});
