import { setTimeout as sleep } from 'node:timers/promises';
import { dropFailure } from '#core/errors.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { readAllBytes } from '../../streams/chunks.ts';
import type { Connection } from '../connection.ts';
import { createDumpPrograms, type DumpTarget, startPgDump } from '../dumps/programs.ts';
import { openSession, queryRequiredValue } from '../sessions/session.ts';
import { GREETING_MINUTES } from '../sessions/timeout.ts';
import type { ToolOptions } from '../tools.ts';

// What only further connections to a standby can show.

/** With two servers behind an address that chooses at random, all attempts reach the right one once in 256 times. */
const IMPORT_ATTEMPTS = 8;

/** Locks no table, and reads no row. */
const DUMP_NOTHING = ['--schema-only', '--exclude-schema=*'];

/**
 * Lets `pg_dump` import the snapshot several times. A session of ours could not stand in for it: one that falls back from
 * TLS connects twice, and so always reaches the same of two servers that take turns. Rejects like `startPgDump`.
 */
export async function assertSnapshotImportable(target: DumpTarget): Promise<void> {
  const programs = createDumpPrograms(target);
  try {
    for (let attempt = 0; attempt < IMPORT_ATTEMPTS; attempt += 1)
      await readAllBytes(await startPgDump(programs, DUMP_NOTHING));
  } finally {
    await programs.close();
  }
}

/** How many sessions and queries of the database the standby has cancelled so far. Undefined if it does not answer. */
export function countRecoveryConflicts(connection: Connection, options: ToolOptions): Promise<number | undefined> {
  const count = async () => {
    await using session = await openSession(connection, options, GREETING_MINUTES);
    const sql = 'SELECT conflicts FROM pg_stat_database WHERE datname = current_database()';
    return Number(await queryRequiredValue(session, sql));
  };
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the count only explains another error
  return count().catch(dropFailure(CaptureFailed));
}

/** Up to PostgreSQL 14, the statistics may be half a second late. */
const STATISTICS_DELAY_MS = 600;

/** A session that is ended while it waits for its client gets no reason, so only the statistics show the conflict. */
export async function hasNewConflict(connection: Connection, before: number, options: ToolOptions): Promise<boolean> {
  await sleep(STATISTICS_DELAY_MS);
  return ((await countRecoveryConflicts(connection, options)) ?? before) > before;
}
