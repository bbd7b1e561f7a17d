import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { FactQuery } from '#core/sets/facts.ts';
import { summarizeDumpFile } from '#io/postgres/dumps/dump-file.ts';
import { DumpDamaged, UnsupportedDump } from '#io/postgres/errors.ts';
import { verifyGivenDump } from '#io/postgres/imports/given-dump.ts';
import { writeArchive } from '#test/support/archive-writer.ts';

let folder = '';
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-dump-file-'));
});
afterAll(() => rm(folder, { recursive: true }));

async function read(content: string | Uint8Array, queries: readonly FactQuery[] = []) {
  const file = join(folder, 'dump');
  await writeFile(file, content, 'latin1');
  return summarizeDumpFile(file, {
    queries,
    environment: process.env,
    signal: new AbortController().signal,
  });
}

const ROLES = '--\n-- PostgreSQL database cluster dump\n--\n\nCREATE ROLE canton;\n';

test('a complete dump that has only roles is accepted, and yields no databases', async () => {
  expect(await read(`${ROLES}--\n-- PostgreSQL database cluster dump complete\n--\n`)).toEqual([]);
  await expect(read(ROLES)).rejects.toThrow(DumpDamaged);
});

test.each([
  ['compressed by lz4', '\x04"M\x18dump'],
  ['compressed by bzip2', 'BZh91AY&SY'],
  ['it has Windows line endings', ROLES.replaceAll('\n', '\r\n')],
  ['a byte order mark', `\xef\xbb\xbf${ROLES}`],
  ['in UTF-16', Buffer.from(`\ufeff${ROLES}`, 'utf16le').toString('latin1')],
])('a re-encoded dump is reported as unsupported, not as damaged: %s', async (why, content) => {
  const refused = read(content);
  await expect(refused).rejects.toThrow(UnsupportedDump);
  await expect(refused).rejects.toThrow(why);
});

test('a dump corrupted by PowerShell’s UTF-16 output gets an error naming PowerShell', async () => {
  const refused = read(Buffer.from(`\ufeff${archive('none').toString('latin1', 0, 100)}`, 'utf16le'));
  await expect(refused).rejects.toThrow(DumpDamaged);
  await expect(refused).rejects.toThrow('PowerShell');
});

const TABLE = 'CREATE TABLE app.event (\n    source integer,\n    content text,\n    ts bigint\n);\n';
const COPY = 'COPY app.event (source, content, ts) FROM stdin;\n';
/** More than any piece in which files are read or decompressed. The largest value is in the middle. */
const ROWS = Array.from({ length: 4000 }, (_, n) => {
  const ts = n === 1999 ? 1_000_000 : n === 2000 ? '\\N' : n - 2000;
  return `${n % 2}\t${randomBytes(200).toString('hex')}\t${ts}\n`;
}).join('');

const archive = (compression: 'none' | 'gzip' | 'zstd'): Buffer =>
  writeArchive({
    minor: 15,
    compression,
    entries: [
      { kind: 'ENCODING', tag: 'ENCODING', sql: "SET client_encoding = 'UTF8';\n" },
      { kind: 'TABLE', schema: 'app', tag: 'event', sql: TABLE },
      { kind: 'TABLE DATA', schema: 'app', tag: 'event', copy: COPY, rows: [ROWS, '\\.\n\n\n'] },
    ],
  });

/** Lines around the dump of a database. They do not belong to it, because another one may follow. */
const BEGIN = '--\n-- PostgreSQL database dump\n';
const END = '--\n\n';

const sql = Buffer.from(
  [
    `${BEGIN}--\n\n${TABLE}\n`,
    '--\n-- Data for Name: event; Type: TABLE DATA; Schema: app; Owner: app\n--\n\n',
    `${COPY}${ROWS}\\.\n\n\n--\n-- PostgreSQL database dump complete\n${END}`,
  ].join(''),
);

test.each([
  ['custom', archive('none'), (bytes: Buffer) => bytes],
  ['custom, with rows compressed by gzip', archive('gzip'), (bytes: Buffer) => bytes],
  ['custom, with rows compressed by zstd', archive('zstd'), (bytes: Buffer) => bytes],
  ['custom, in a file compressed by gzip', archive('none'), gzipSync],
  ['plain', sql, (bytes: Buffer) => bytes],
  ['plain, in a file compressed by gzip', sql, gzipSync],
  ['plain, in a file compressed by zstd', sql, zstdCompressSync],
])('a MAX query with GROUP BY works on a large table in a dump: %s', async (_, dump, stored) => {
  const [reading] = await read(stored(dump), [{ table: 'event', columns: ['source'], max: 'ts' }]);
  const rows = [
    { source: '0', ts: '1998' },
    { source: '1', ts: '1000000' },
  ];
  const bytes = dump.length - (dump === sql ? BEGIN.length + END.length : 0);
  expect(reading).toMatchObject({ summary: { bytes }, facts: { event: [{ status: 'rows', rows }] } });
});

test('an imported dump is refused if one bit has changed, even in a table that we do not query', async () => {
  const file = join(folder, 'given');
  const bytes = archive('gzip');
  const options = { queries: [], environment: process.env, signal: new AbortController().signal };
  await writeFile(file, bytes);
  expect(await verifyGivenDump(file, options)).toMatchObject({ reading: { summary: { bytes: bytes.length } } });
  const middle = bytes.length >> 1;
  bytes.writeUInt8(bytes.readUInt8(middle) ^ 1, middle);
  await writeFile(file, bytes);
  await expect(verifyGivenDump(file, options)).rejects.toThrow(DumpDamaged);
});
