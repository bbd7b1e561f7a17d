import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getLogPath } from '#ledgers/lightning/replication/log/files.ts';
import { WriteJournal } from '#ledgers/lightning/replication/log/journal.ts';
import { WriteLog } from '#ledgers/lightning/replication/log/log.ts';
import { encodeRecord, RECORD } from '#ledgers/lightning/replication/log/record.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { areAllStatementsPragmas, packStatements } from '#ledgers/lightning/replication/statements.ts';

/** Small, so that tests fill both files of a journal. */
const JOURNAL = 16 * 1024;

/** A folder with the log of one node, and its journal beside it. It ends with its scope. */
export class LogFixture implements Disposable {
  readonly root: string;
  readonly folder: string;

  constructor(root: string = mkdtempSync(join(tmpdir(), 'ledgerhold-log-'))) {
    this.root = root;
    this.folder = join(root, 'node');
  }

  /** Opens the log, does this, and closes it. */
  async with<Result>(act: (log: WriteLog) => Result | Promise<Result>): Promise<Result> {
    const journal = WriteJournal.open(this.root, JOURNAL);
    try {
      const log = WriteLog.open(this.folder, journal);
      try {
        return await act(log);
      } finally {
        await log.close();
      }
    } finally {
      journal.close();
    }
  }

  /** Resolves to the size of the log after each write. */
  write(writes: readonly Write[]): Promise<number[]> {
    return this.with(async (log) => {
      const sizes: number[] = [];
      for (const write of writes) {
        await add(log, write);
        sizes.push(log.currentFileBytes);
      }
      return sizes;
    });
  }

  /** Makes the log without its rules, as earlier releases did with a version that came again. */
  writeUnchecked(writes: readonly Write[]): void {
    const records = writes.map(({ version, statements }) => {
      const packed = packStatements(statements);
      return encodeRecord(areAllStatementsPragmas(packed) ? RECORD.pragmas : RECORD.write, version, packed).bytes;
    });
    mkdirSync(this.folder, { recursive: true });
    writeFileSync(getLogPath(this.folder, 1), Buffer.concat(records));
  }

  newest(): Promise<number | undefined> {
    return this.with(({ newest }) => newest);
  }

  /** Leaves only what lies in the log itself. */
  loseJournal(): void {
    for (const n of [0, 1]) rmSync(join(this.root, `journal-${n}`));
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true });
  }
}

export async function add(log: WriteLog, { version, statements }: Write): Promise<void> {
  await log.append(version, packStatements(statements));
}
