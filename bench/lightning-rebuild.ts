import { closeSync, fsyncSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { listLog, logFile } from '../src/features/lightning/log/files.ts';
import { FAST, rebuild } from '../src/features/lightning/log/rebuild.ts';
import { encodeRecord, RECORD } from '../src/features/lightning/log/record.ts';
import type { Write } from '../src/features/lightning/ports.ts';
import { arePragmas, packStatements } from '../src/features/lightning/statements.ts';
import { RECORDINGS, recordedWrites } from '../test/features/lightning/log/recordings.ts';
import type { BenchResult } from './result.ts';
import { inTurns, median, timed } from './support/rounds.ts';

/** Odd, so that the median is a measurement. */
const ROUNDS = 7;
const AT_LEAST = 0.8;

/**
 * Statements a second of a real node until they are a database on the disk: from a log, checked, against SQLite alone with
 * the same settings. Needs the recordings.
 */
export async function run(): Promise<BenchResult> {
  if (RECORDINGS === undefined) throw new Error('set LEDGERHOLD_FIXTURES to the folder of the recordings');
  const writes = recordedWrites('c-A');
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-rebuild-'));
  try {
    const log = join(folder, 'log');
    mkdirSync(log);
    writeFileSync(logFile(log, 1), Buffer.concat(writes.map(recorded)));
    const seconds = await inTurns(ROUNDS, ['ours', 'bare'], (kind, round) => {
      const to = join(folder, `${kind}-${round}`);
      return timed(() => (kind === 'ours' ? rebuild({ folder: log, files: listLog(log), to }) : bare(to, writes)));
    });
    const statements = writes.reduce((sum, each) => sum + each.statements.length, 0);
    const [ours, other] = [statements / median(seconds.ours), statements / median(seconds.bare)];
    return {
      ...{ name: 'lightning-rebuild', unit: 'statements/s', ours, ratio: ours / other },
      peer: { name: 'node:sqlite alone', value: other },
      limit: { name: `${AT_LEAST} × node:sqlite alone`, value: AT_LEAST * other },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function recorded({ version, statements }: Write): Buffer {
  const packed = packStatements(statements);
  return encodeRecord(arePragmas(packed) ? RECORD.beside : RECORD.write, version, packed).bytes;
}

function bare(file: string, writes: readonly Write[]): void {
  const database = new DatabaseSync(file, { enableDoubleQuotedStringLiterals: true });
  database.exec(FAST);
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
