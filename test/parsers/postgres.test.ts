import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from '@jest/globals';
import { formatSettings, resolveSettings } from '#core/sets/pgbackrest-needs.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { readDumpRows } from '#io/postgres/dumped-rows.ts';
import { createRowVerifyingArchiveReader } from '#io/postgres/dumps/archive.ts';
import { readArchiveHead } from '#io/postgres/dumps/archive-toc.ts';
import { encodeText } from '#io/postgres/dumps/custom-format.ts';
import { parseGrantee, parseRequiredRoles, splitStatements } from '#io/postgres/dumps/entry-sql.ts';
import { readFolderDump } from '#io/postgres/dumps/folder-dump.ts';
import { openCustomFormatArchive } from '#io/postgres/dumps/open-archive.ts';
import { runParserOnBuffer } from '#io/postgres/dumps/parser.ts';
import { createClusterDumpReader } from '#io/postgres/dumps/plain-dump.ts';
import { runDumpReader } from '#io/postgres/dumps/reader.ts';
import { createTarDumpReader } from '#io/postgres/dumps/tar-dump.ts';
import { convertFolderDumpToCustomFormat, convertTarDumpToCustomFormat } from '#io/postgres/imports/from-files.ts';
import { convertPlainDumpToCustomFormat } from '#io/postgres/imports/from-plain.ts';
import { extractTocFromPlainDump } from '#io/postgres/imports/plain-contents.ts';
import { splitPlainDumpIntoParts } from '#io/postgres/imports/scan-sql.ts';
import { parseDatabaseOptions } from '#io/postgres/servers/database-options.ts';
import { isWalSegment } from '#io/postgres/wal/records.ts';
import { scanSegment } from '#io/postgres/wal/segment.ts';
import { findContiguousSegmentRuns, parseTimelineHistory } from '#io/postgres/wal/timelines.ts';
import { parseVerifyOutput } from '#io/postgres/wal/verify.ts';
import { type WrittenArchive, type WrittenEntry, writeArchive } from '../support/archive-writer.ts';
import { collect, generateNoise, splitIntoChunks } from '../support/bytes.ts';
import { writeTar } from '../support/chain/tar.ts';
import { testTextWithDamage, testWithDamage } from '../support/damage.ts';
import { buildCommit, buildFiller, createLogWriter, SWITCH } from '../support/postgres/log-writer.ts';

const QUERIES = [
  { table: 'box', columns: ['id', 'name'] },
  { table: 'box', as: 'last', columns: [], max: 'id' },
];
const CREATE = 'CREATE TABLE app.box (\n    id integer NOT NULL,\n    name text\n);\n';
const COPY = 'COPY app.box (id, name) FROM stdin;\n';
const ROWS = '1\tone\\ttab\n2\t\\N\n\\.\n';
const INSERT = "INSERT INTO app.box (id, name) VALUES (1, 'it''s'),\n\t(2, NULL);\n";

const buildEncodingEntry = (name: string): WrittenEntry => ({
  kind: 'ENCODING',
  tag: 'ENCODING',
  sql: `SET client_encoding = '${name}';\n`,
});
const TABLE: readonly WrittenEntry[] = [
  buildEncodingEntry('UTF8'),
  { kind: 'TABLE', schema: 'app', tag: 'box', sql: CREATE },
  { kind: 'TABLE DATA', schema: 'app', tag: 'box', copy: COPY, rows: [ROWS] },
];

const writeDump = (compression: WrittenArchive['compression'], largeObject = 'a large object'): Buffer =>
  writeArchive({
    minor: 16,
    compression,
    entries: [...TABLE, { kind: 'BLOBS', tag: 'BLOBS', blobs: { 7: [largeObject] } }],
  });

const stream = (bytes: Buffer) => splitIntoChunks(bytes, 300);
const importDump = (bytes: Buffer) => runDumpReader(createRowVerifyingArchiveReader(QUERIES), stream(bytes));

async function restoreDump(bytes: Buffer): Promise<Buffer[]> {
  const archive = await openCustomFormatArchive(stream(bytes));
  return Array.fromAsync(archive.readBlocks(), (block) => collect(block.bytes));
}

for (const compression of ['none', 'gzip', 'zstd'] as const) {
  testWithDamage(`an archive (${compression}) for an import`, () => writeDump(compression), importDump);
  testWithDamage(`an archive (${compression}) for a restore`, () => writeDump(compression), restoreDump);
}

test.each([
  ['a small large object, which then lacks its end,', 'abc', 23],
  ['a large object of 80 kB', generateNoise(40_000).toString('hex'), 16],
])('a wrong bit in %s fails the import and the restore', async (_, largeObject, beforeEnd) => {
  const dump = writeDump('gzip', largeObject);
  await importDump(dump);
  const at = dump.length - beforeEnd;
  dump.writeUInt8(dump.readUInt8(at) ^ 0x10, at);
  await expect(importDump(dump)).rejects.toMatchObject({ name: 'DumpDamaged' });
  await expect(restoreDump(dump)).rejects.toMatchObject({ name: 'DumpDamaged' });
});

/** The encodings that a database can have (PostgreSQL, "Character Set Support"). */
const ENCODINGS = [
  'UTF8',
  'SQL_ASCII',
  'MULE_INTERNAL',
  'KOI8R',
  'KOI8U',
  'WIN866',
  'WIN874',
  ...['CN', 'JP', 'JIS_2004', 'KR', 'TW'].map((name) => `EUC_${name}`),
  ...[5, 6, 7, 8].map((n) => `ISO_8859_${n}`),
  ...Array.from({ length: 10 }, (_, n) => `LATIN${n + 1}`),
  ...Array.from({ length: 9 }, (_, n) => `WIN${1250 + n}`),
];

test('the table of contents is read in each of PostgreSQL’s encodings, and in an unknown one', async () => {
  for (const name of [...ENCODINGS, 'WIN9999', 'constructor']) {
    const entries = [buildEncodingEntry(name), { kind: 'SCHEMA', tag: 'app' }];
    const { head } = await openCustomFormatArchive(stream(writeArchive({ minor: 16, compression: 'none', entries })));
    expect([name, head.entries[1]?.tag]).toEqual([name, 'app']);
  }
});

/** A tar file or folder has the same table of contents, with a file's name in place of each 9 bytes of offset. */
function writeTocFile(written = TABLE): Buffer {
  const custom = writeArchive({ minor: 16, compression: 'none', entries: written });
  const { count, entries } = runParserOnBuffer(readArchiveHead, custom);
  const toc = Buffer.concat([
    custom.subarray(0, count.end),
    ...entries.flatMap(({ at, hasData, kind }) => [
      custom.subarray(at.start, at.end - 9),
      encodeText(kind === 'BLOBS' ? 'blobs.toc' : hasData ? '3.dat' : ''),
    ]),
  ]);
  toc.writeUInt8(3, 10);
  return toc;
}

const writeTarDump = (): Buffer =>
  writeTar([
    { name: 'toc.dat', bytes: writeTocFile() },
    { name: '3.dat', bytes: Buffer.from(ROWS) },
  ]);

testWithDamage('a tar dump', writeTarDump, (bytes) => runDumpReader(createTarDumpReader(QUERIES), stream(bytes)));
testWithDamage('a tar dump for an import', writeTarDump, (bytes) =>
  collect(convertTarDumpToCustomFormat(stream(bytes))),
);

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-folder-dump-'));
afterAll(() => rmSync(folder, { recursive: true }));

const FOLDER_DUMP = {
  'toc.dat': writeTocFile([...TABLE, { kind: 'BLOBS', tag: 'BLOBS', blobs: { 7: ['abc'] } }]),
  '3.dat.gz': gzipSync(ROWS),
  'blobs.toc': Buffer.from('7 blob_7.dat\n'),
  'blob_7.dat': Buffer.from('abc'),
};

for (const file of ['toc.dat', '3.dat.gz', 'blobs.toc'] as const) {
  const writeFolder = (bytes: Buffer): string => {
    for (const [name, each] of Object.entries({ ...FOLDER_DUMP, [file]: bytes }))
      writeFileSync(join(folder, name), each);
    return folder;
  };
  const sample = () => FOLDER_DUMP[file];
  if (file !== 'blobs.toc')
    testWithDamage(`${file} of a folder`, sample, (bytes) => readFolderDump(writeFolder(bytes), QUERIES, () => {}));
  testWithDamage(`${file} of a folder for an import`, sample, (bytes) =>
    collect(convertFolderDumpToCustomFormat(writeFolder(bytes))),
  );
}

const writePlainDump = (rows: string): string =>
  [
    "--\n-- PostgreSQL database dump\n--\n\n-- Dumped from database version 18.3\n\nSET client_encoding = 'UTF8';\n",
    `--\n-- Name: box; Type: TABLE; Schema: app; Owner: me\n--\n\n${CREATE}ALTER TABLE app.box OWNER TO me;\n`,
    `--\n-- Data for Name: box; Type: TABLE DATA; Schema: app; Owner: me\n--\n\n${rows}`,
    '--\n-- PostgreSQL database dump complete\n--\n\n',
  ].join('\n');

for (const [form, rows] of Object.entries({ COPY: COPY + ROWS, INSERT })) {
  const sample = () => writePlainDump(rows);
  testWithDamage(`SQL with ${form}`, sample, (bytes) => runDumpReader(createClusterDumpReader(QUERIES), stream(bytes)));
  testWithDamage(`SQL with ${form} for an import`, sample, async (bytes) => {
    const split = () => splitPlainDumpIntoParts(stream(bytes));
    return collect(convertPlainDumpToCustomFormat(await extractTocFromPlainDump(split()), split(), new Date(0)));
  });
}

test.each([
  [['-20', '-3', '-100', '-4'], '-3'],
  [['-20', '0', '-1'], '0'],
  [['-', '5'], '5'],
])('the largest of the integers %j is %s', async (ids, id) => {
  const dump = writePlainDump(`${COPY}${ids.map((each) => `${each}\tname\n`).join('')}\\.\n`);
  const [reading] = await runDumpReader(createClusterDumpReader(QUERIES), stream(Buffer.from(dump)));
  expect(reading?.facts['last']).toMatchObject([{ rows: [{ id }] }]);
});

testWithDamage(
  'all rows of a table in SQL',
  () => writePlainDump(COPY + ROWS),
  (bytes) => Array.fromAsync(readDumpRows(stream(bytes), ['box'], { environment: {} })),
);

testTextWithDamage(
  'the statements of an entry',
  `GRANT ALL ON TABLE app."a;b" TO "some""one";\nDO $x$ SELECT ';' $x$;\nCREATE DATABASE d WITH ENCODING = 'UTF8';\n`,
  (sql) =>
    splitStatements(sql).map((each) => [parseGrantee(each), parseRequiredRoles(each), parseDatabaseOptions(each)]),
);

testTextWithDamage(
  'an address and its command',
  `postgres://me:p%40ss@[::1]:5432/d%C3%BC?sslmode=require docker exec -i "my node" 'x'`,
  (text) => parseConnection({ url: text.replace(/ .*/s, ''), via: text.replace(/^\S*/, '') }),
);

/** Two pages, with a record that crosses from one into the other. */
function writeSegment(): Buffer {
  const writer = createLogWriter({ first: 1, segmentBytes: 2048, pageBytes: 1024 });
  for (const record of [buildCommit(1), buildFiller(1000), buildCommit(2), SWITCH]) writer.append(record);
  return writer.segments[0] ?? Buffer.alloc(0);
}

testWithDamage('a WAL segment', writeSegment, (bytes) => scanSegment(bytes, bytes));

test.each([0, 3, 2047])('a file whose pages claim to have %d bytes is no WAL segment', (pageBytes) => {
  const bytes = writeSegment();
  bytes.writeUInt32LE(pageBytes, 36);
  expect(isWalSegment(bytes)).toBe(false);
});

testTextWithDamage('the history of a timeline', '1\t0/3000158\tno target\n2\t0/5000000\tbefore\n', (text) =>
  findContiguousSegmentRuns(
    { segments: [0], getPlace: () => ({ timeline: 2, high: 0, low: 3 }) },
    parseTimelineHistory(3, text),
    2 ** 24,
  ),
);

testTextWithDamage(
  'the result of `pgbackrest verify`',
  '  archiveId: 15-1, total WAL checked: 8, total valid WAL: 7\n  backup: F, status: invalid, total files checked: 9, total valid files: 8\n    missing: 1, checksum invalid: 0, size invalid: 0, other: 0\n',
  (text) => parseVerifyOutput(text, [{ label: 'F' }]),
);

testTextWithDamage('pgbackrest.conf', '[global]\nrepo1-path=/var/lib\n# no\n[main]\npg1-path = /data\n', (text) =>
  formatSettings('main', resolveSettings('main', text, 'PGBACKREST_REPO1_TYPE=s3\n')),
);
