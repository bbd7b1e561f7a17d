import type { AskFacts } from '../../../core/ports.ts';
import { CaptureFailed } from '../../../core/sets/receipts.ts';
import { ReplicaSource } from '../../../core/sets/waves.ts';
import type { Connection } from '../connection.ts';
import type { ToolOptions } from '../tools.ts';
import { askFacts, beginSnapshot } from './ask-facts.ts';
import { describeDatabase } from './describe.ts';
import { oneValue, openSession, type Session } from './session.ts';

/** A snapshot of a database. It stays the same until it is closed. */
export interface Snapshot {
  /** For `pg_dump --snapshot`, while this is open. */
  readonly id: string;
  /** Such as `15.18 (Debian 15.18-0+deb12u1)`. */
  readonly serverVersion: string;
  /** Disk space of the database with indexes: a rough estimate for progress. */
  readonly bytes: number;
  readonly ask: AskFacts;
  /** Notes about the database for the receipt. */
  readonly notes: Readonly<Record<string, string>>;
  /** Never rejects. May be called again. */
  close(): Promise<void>;
}

/** Rejects with a subclass of `CaptureFailed`, or with `ReplicaSource`, because a replica may be behind. */
export async function openSnapshot(connection: Connection, options: ToolOptions): Promise<Snapshot> {
  const notes = await notesOf(connection, options);
  const session = await openSession(connection, options);
  try {
    await refuseReplica(session, connection);
    await beginSnapshot(session);
    return {
      id: await oneValue(session, 'SELECT pg_export_snapshot()'),
      serverVersion: await oneValue(session, "SELECT current_setting('server_version')"),
      bytes: Number(await oneValue(session, 'SELECT pg_database_size(current_database())')),
      notes,
      ask: askFacts(session),
      close: session.close,
    };
  } catch (error) {
    await session.close();
    throw error;
  }
}

/** Rejects with `ReplicaSource`. */
export async function refuseReplica(session: Session, { database, host, port }: Connection): Promise<void> {
  if ((await oneValue(session, 'SELECT pg_is_in_recovery()')) === 'f') return;
  throw new ReplicaSource(database, { instance: `${host}:${port}` });
}

/** Uses its own session, because a backup must not fail only because these notes cannot be read. */
async function notesOf(connection: Connection, options: ToolOptions): Promise<Record<string, string>> {
  const session = await openSession(connection, options);
  try {
    return await describeDatabase(session);
  } catch (error) {
    if (error instanceof CaptureFailed) return {};
    throw error;
  } finally {
    await session.close();
  }
}
