import { readOrElse } from '#core/errors.ts';
import type { QueryFacts } from '#core/ports.ts';
import type { CaptureFailed } from '#core/sets/receipts.ts';
import { ReplicaSource } from '#core/sets/waves.ts';
import type { Connection } from '../connection.ts';
import type { ToolOptions } from '../tools.ts';
import { queryDatabaseNotesForReceipt } from './describe.ts';
import { watchForWaiter } from './give-way.ts';
import { beginReadOnlySnapshotTransaction, createLiveFactsQuerier } from './query-facts.ts';
import { openSession, queryRequiredValue } from './session.ts';
import type { Session } from './session-port.ts';
import { type ChangeScope, findChangeSinceSnapshot } from './table-changes.ts';

/** A snapshot of a database. It stays the same until it is closed, except for what `findChange` reports. */
export interface Snapshot extends AsyncDisposable {
  /** Leads only to the server that has the snapshot. */
  readonly connection: Connection;
  /** For `pg_dump --snapshot`, while this is open. */
  readonly id: string;
  /** Such as `15.18 (Debian 15.18-0+deb12u1)`. */
  readonly serverVersion: string;
  /** Such as `UTF8`. */
  readonly encoding: string;
  /** Disk space of the database with indexes: a rough estimate for progress. */
  readonly bytes: number;
  readonly queryFacts: QueryFacts;
  /** Notes about the database for the receipt. */
  readonly notes: Readonly<Record<string, string>>;
  /** Describes a schema change since the snapshot that would falsify its dump, if there is one. */
  findChange(scope: ChangeScope): Promise<string | undefined>;
  /** Resolves to `DumpGaveWay` once the node waits for our locks, or else when `signal` aborts. */
  watchForWaiter(signal: AbortSignal): Promise<CaptureFailed | undefined>;
  /** Never rejects. May be called again. */
  close(): Promise<void>;
}

/** A connection that can take one snapshot after another, until one is good enough to be exported. */
export interface SnapshotSession extends Pick<Snapshot, 'queryFacts' | 'close'> {
  /** Takes a new snapshot, and gives up the previous one. It needs only a few round trips. */
  begin(): Promise<void>;
  /** The result owns the connection from then on. */
  exportSnapshot(): Promise<Snapshot>;
}

/** Rejects with a subclass of `CaptureFailed`, or with `ReplicaSource`, because a replica may be behind. */
export const openSnapshot = async (connection: Connection, options: ToolOptions): Promise<Snapshot> =>
  takeOneSnapshot(await openSnapshotSession(connection, options));

/** Like `openSnapshot`, with one session less. */
export const openSnapshotWithoutNotes = async (
  connection: Connection,
  options: ToolOptions,
): Promise<Omit<Snapshot, 'notes'>> => takeOneSnapshot(await connectForSnapshots(connection, options, {}));

/** Rejects like `openSnapshot`. */
export async function openSnapshotSession(connection: Connection, options: ToolOptions): Promise<SnapshotSession> {
  const { notes, primary } = await readDatabaseNotes(connection, options);
  return connectForSnapshots(primary, options, notes);
}

async function takeOneSnapshot(session: SnapshotSession): Promise<Snapshot> {
  try {
    await session.begin();
    return await session.exportSnapshot();
  } catch (error) {
    await session.close();
    throw error;
  }
}

async function connectForSnapshots(
  given: Connection,
  options: ToolOptions,
  notes: Snapshot['notes'],
): Promise<SnapshotSession> {
  const session = await openSession(given, options);
  try {
    await assertNotReplica(session, session.connection);
  } catch (error) {
    await session.close();
    throw error;
  }

  return createSnapshotSession(session, notes);
}

/** Takes the session over. It does not ask whether the server is a standby, which may be behind. */
export function createSnapshotSession(
  session: Session & { readonly connection: Connection },
  notes: Snapshot['notes'],
): SnapshotSession {
  const { connection, close } = session;
  const queryFacts = createLiveFactsQuerier(session);
  let hasSnapshot = false;
  return {
    queryFacts,
    close,
    async begin() {
      if (hasSnapshot) await session.run('ROLLBACK');
      hasSnapshot = true;
      await beginReadOnlySnapshotTransaction(session);
    },
    exportSnapshot: async () => ({
      connection,
      id: await queryRequiredValue(session, 'SELECT pg_export_snapshot()'),
      serverVersion: await queryRequiredValue(session, "SELECT current_setting('server_version')"),
      encoding: await queryRequiredValue(session, 'SELECT getdatabaseencoding()'),
      bytes: Number(await queryRequiredValue(session, 'SELECT pg_database_size(current_database())')),
      notes,
      queryFacts,
      findChange: (scope) => findChangeSinceSnapshot(session, scope),
      watchForWaiter: (signal) => watchForWaiter(session, connection, signal),
      close,
      [Symbol.asyncDispose]: close,
    }),
  };
}

/** Rejects with `ReplicaSource`. */
export async function assertNotReplica(session: Session, { database, host, port }: Connection): Promise<void> {
  if ((await queryRequiredValue(session, 'SELECT pg_is_in_recovery()')) === 'f') return;
  throw new ReplicaSource(database, { instance: `${host}:${port}` });
}

/** The receipt's note that says why it lacks those about the database. */
export const NOTES_UNREAD_NOTE = 'notesUnread';

/** Uses its own session, because a backup must not fail only because these notes cannot be read. */
export async function readDatabaseNotes(
  connection: Connection,
  options: ToolOptions,
): Promise<{ readonly notes: Record<string, string>; readonly primary: Connection }> {
  const read = async () => {
    await using session = await openSession(connection, options);
    const notes = await readOrElse(
      () => queryDatabaseNotesForReceipt(session),
      ({ message }): Record<string, string> => ({ [NOTES_UNREAD_NOTE]: message }),
    );
    return { notes, primary: session.connection };
  };

  const first = await read();
  return NOTES_UNREAD_NOTE in first.notes ? read() : first;
}
