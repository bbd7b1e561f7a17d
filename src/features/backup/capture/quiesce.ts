import { setTimeout as sleep } from 'node:timers/promises';
import { type Instant, toInstant } from '#core/names.ts';
import type { Clock, ReadPositions } from '#core/ports.ts';
import type { Reading } from '#core/sets/positions.ts';
import { assertNoWrites, type WriteActivity } from '#core/sets/quiesce.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import type { OpenedSnapshot } from '#io/postgres/dumps/dump.ts';
import { type DatabaseServer, withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { openSnapshot } from '#io/postgres/sessions/snapshot.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import type { DatabaseHooks } from './database-hooks.ts';

export interface QuietDatabase {
  readonly component: string;
  readonly source: PostgresSource;
  readonly readPositions: ReadPositions;
  /** Set if `captureServers` captures this database, so that no transaction snapshot of it stays open. */
  readonly withServer?: true;
}

export interface QuietPorts<Captured> {
  readonly options: ToolOptions;
  readonly clock: Clock;
  readonly ledger: DatabaseHooks;
  /** The open snapshots are closed when this signal aborts. */
  readonly signal: AbortSignal;
  /** Runs `work` while every program that writes to the databases is stopped. */
  withWritersStopped<T>(work: () => Promise<T>): Promise<{ readonly value: T; readonly milliseconds: number }>;
  /**
   * Captures whole servers while the writers are stopped. The callback rejects with `NotQuiet` if a write has happened.
   */
  captureServers(assertStillQuiet: () => Promise<void>): Promise<Captured>;
}

/** The state of all databases of a node at one moment. */
export interface QuietMoment<Captured> {
  /** Transaction snapshots by component. They stay open after the writers are restarted. */
  readonly opened: ReadonlyMap<string, OpenedSnapshot>;
  /** Positions by component, for the databases that were captured with their servers. */
  readonly read: ReadonlyMap<string, QuietReading>;
  readonly servers: Captured;
}

export interface QuietReading {
  readonly at: Instant;
  readonly reading: Reading;
  /** PostgreSQL's version. */
  readonly serverVersion: string;
  /** Notes for the receipt, including the names of the node's keys. */
  readonly notes: Notes;
}

type Notes = Readonly<Record<string, string>>;

/** How long a server may take to notice that a client has gone. */
const DISCONNECT_TIMEOUT_MS = 10_000;
const POLL_MS = 200;
/** Servers before PostgreSQL 15 count changed rows up to half a second late. */
const STATISTICS_DELAY_MS = 1_000;

/**
 * Opens a snapshot of each database and captures whole servers while the writers are stopped, so all show the same
 * moment. The databases are read in the given order, so even an undetected writer cannot put a reader ahead of its
 * source. Rejects with `NotQuiet`, and then leaves no snapshot open.
 */
export async function snapshotWhileWritersStopped<Captured>(
  databases: readonly QuietDatabase[],
  { options, clock, ledger, signal, withWritersStopped, captureServers }: QuietPorts<Captured>,
): Promise<QuietMoment<Captured>> {
  const opened = new Map<string, Omit<OpenedSnapshot, 'notes'>>();
  const before = new Map<string, WriteActivity & QuietReading>();
  const closeOpenSnapshots = async () => {
    for (const { snapshot } of opened.values()) await snapshot.close();
  };
  const assertNoWritesSinceSnapshots = async (
    readActivity: (database: QuietDatabase, first: WriteActivity) => Promise<WriteActivity>,
  ) => {
    for (const each of databases) {
      const first = before.get(each.component);
      if (first !== undefined) assertNoWrites(each.component, first, await readActivity(each, first));
    }
  };
  try {
    const { value: servers, milliseconds } = await withWritersStopped(async () => {
      await waitForWritersToDisconnect(databases, options, signal);
      await sleep(STATISTICS_DELAY_MS, undefined, { signal });
      for (const each of databases) {
        const seen = await readWriteActivity(each, options);
        const at = toInstant(clock.now());
        const snapshot = await openSnapshot(parseConnection(each.source), options);
        opened.set(each.component, { snapshot, at });
        const { serverVersion } = snapshot;
        const notes = each.withServer === true ? ((await ledger.queryNotes?.(snapshot.queryFacts)) ?? {}) : {};
        const reading = await each.readPositions(snapshot.queryFacts);
        before.set(each.component, { ...seen, at, serverVersion, notes, reading });
        if (each.withServer !== true) continue;
        await snapshot.close();
        opened.delete(each.component);
      }
      const captured = await captureServers(() =>
        assertNoWritesSinceSnapshots(async (each, { reading }) => ({
          reading,
          ...(await readWriteActivity(each, options)),
        })),
      );
      await sleep(STATISTICS_DELAY_MS, undefined, { signal });
      await assertNoWritesSinceSnapshots((each) => sampleWriteActivity(each, options));
      return captured;
    });
    signal.throwIfAborted();
    signal.addEventListener('abort', () => void closeOpenSnapshots(), { once: true });
    const buildDowntimeNotes = (snapshotTakenAt: Instant): Notes => ({
      quietAt: snapshotTakenAt,
      secondsStopped: (milliseconds / 1000).toFixed(1),
    });
    const read = [...before].filter(([name]) => !opened.has(name));
    return {
      opened: new Map([...opened].map(([name, each]) => [name, { ...each, notes: buildDowntimeNotes(each.at) }])),
      read: new Map(
        read.map(([name, { at, reading, serverVersion, notes }]) => {
          return [name, { at, reading, serverVersion, notes: { ...notes, ...buildDowntimeNotes(at) } }];
        }),
      ),
      servers,
    };
  } catch (error) {
    await closeOpenSnapshots();
    // After an abort, the error is only its consequence, so the abort reason is thrown.
    signal.throwIfAborted();
    throw error;
  }
}

/** Waits for writing clients to disconnect. Returns at the timeout without an error: the next check reports them. */
async function waitForWritersToDisconnect(
  databases: readonly QuietDatabase[],
  options: ToolOptions,
  signal: AbortSignal,
): Promise<void> {
  const end = performance.now() + DISCONNECT_TIMEOUT_MS;
  for (const { source } of databases) {
    await withDatabaseServer(source, options, async (server) => {
      while (performance.now() < end && (await listClientsThatMayWrite(server, source)).length > 0) {
        await sleep(POLL_MS, undefined, { signal });
      }
    });
  }
}

async function sampleWriteActivity(database: QuietDatabase, options: ToolOptions): Promise<WriteActivity> {
  await using snapshot = await openSnapshot(parseConnection(database.source), options);
  return {
    reading: await database.readPositions(snapshot.queryFacts),
    ...(await readWriteActivity(database, options)),
  };
}

const readWriteActivity = ({ source }: QuietDatabase, options: ToolOptions): Promise<Omit<WriteActivity, 'reading'>> =>
  withDatabaseServer(source, options, async (server) => ({
    writers: await listClientsThatMayWrite(server, source),
    rowsChanged: await server.countChangedRows(parseConnection(source).database),
  }));

async function listClientsThatMayWrite(server: DatabaseServer, source: PostgresSource): Promise<string[]> {
  const clients = await server.listClients(parseConnection(source).database);
  return clients.filter(({ mayWrite }) => mayWrite).map(({ text }) => text);
}
