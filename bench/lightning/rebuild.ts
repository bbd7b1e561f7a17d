import { randomBytes } from 'node:crypto';
import { closeSync, fsyncSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { getLogPath, listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { FAST_PRAGMAS, rebuildDatabase } from '#ledgers/lightning/replication/log/rebuild.ts';
import { encodeRecord, RECORD } from '#ledgers/lightning/replication/log/record.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { areAllStatementsPragmas, packStatements } from '#ledgers/lightning/replication/statements.ts';
import type { BenchResult } from '../result.ts';
import { buildKilobyteWrite } from '../support/lightning.ts';
import { computeMedian, measureInterleaved, measureSeconds } from '../support/rounds.ts';
import { chooseSize } from '../support/size.ts';

/** An odd count, so that the median is a measured value. */
const ROUNDS = chooseSize(7, 1);
const VERSIONS = chooseSize(2500, 10);
const MIN_RATIO = 0.8;

const SCHEMA = [
  'CREATE TABLE vars (name TEXT PRIMARY KEY, intval INTEGER)',
  "INSERT INTO vars VALUES ('data_version', 0)",
  'CREATE TABLE channels (id INTEGER PRIMARY KEY, state BLOB)',
  'CREATE TABLE channel_htlcs (id INTEGER PRIMARY KEY, onion BLOB)',
];

/** About 4.5 KB, the mean of a real node that makes payments: one new row, and several that are overwritten. */
const buildWrite = (version: number): Write => ({
  version,
  statements: [
    ...(version === 1 ? SCHEMA : []),
    ...Array.from(
      { length: 8 },
      (_, id) => `REPLACE INTO channels VALUES (${id}, x'${randomBytes(200).toString('hex')}')`,
    ),
    ...buildKilobyteWrite(version).statements,
  ],
});

/**
 * Measures the statements per second of rebuilding a node's database from its log, with checks, against plain
 * SQLite with the same settings.
 */
export async function run(): Promise<BenchResult> {
  const writes = Array.from({ length: VERSIONS }, (_, n) => buildWrite(n + 1));
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-rebuild-'));
  try {
    const log = join(folder, 'log');
    mkdirSync(log);
    writeFileSync(getLogPath(log, 1), Buffer.concat(writes.map(encodeWrite)));
    const seconds = await measureInterleaved(ROUNDS, ['ours', 'bare'], (kind, round) => {
      const to = join(folder, `${kind}-${round}`);
      return measureSeconds(() =>
        kind === 'ours'
          ? rebuildDatabase({ folder: log, files: listLogFiles(log), to })
          : replayWithBareSqlite(to, writes),
      );
    });
    const statements = writes.reduce((sum, each) => sum + each.statements.length, 0);
    const ours = statements / computeMedian(seconds.ours);
    const other = statements / computeMedian(seconds.bare);
    return {
      name: 'lightning-rebuild',
      unit: 'statements/s',
      ours,
      ratio: ours / other,
      peer: { name: 'node:sqlite alone', value: other },
      limit: { name: `${MIN_RATIO} × node:sqlite alone`, value: MIN_RATIO * other },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function encodeWrite({ version, statements }: Write): Buffer {
  const packed = packStatements(statements);
  return encodeRecord(areAllStatementsPragmas(packed) ? RECORD.pragmas : RECORD.write, version, packed).bytes;
}

function replayWithBareSqlite(file: string, writes: readonly Write[]): void {
  const database = new DatabaseSync(file, { enableDoubleQuotedStringLiterals: true });
  database.exec(FAST_PRAGMAS);
  for (const { statements } of writes) {
    const isTransaction = !statements[0]?.startsWith('PRAGMA');
    if (isTransaction) database.exec('BEGIN');
    for (const statement of statements) database.exec(statement);
    if (isTransaction) database.exec('COMMIT');
  }
  database.close();
  const fd = openSync(file, 'r');
  fsyncSync(fd);
  closeSync(fd);
}
