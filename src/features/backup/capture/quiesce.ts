import { setTimeout as sleep } from 'node:timers/promises';
import { Instant } from '../../../core/names.ts';
import type { Clock, ReadPositions } from '../../../core/ports.ts';
import type { Reading } from '../../../core/sets/positions.ts';
import { assertNoWrites, type WriteActivity } from '../../../core/sets/quiesce.ts';
import { type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import type { OpenedSnapshot } from '../../../io/postgres/dumps/dump.ts';
import { type DatabaseServer, withDatabaseServer } from '../../../io/postgres/servers/database-server.ts';
import { openSnapshot } from '../../../io/postgres/sessions/snapshot.ts';
import type { ToolOptions } from '../../../io/postgres/tools.ts';
import { keyNotes } from './database-capture.ts';

export interface QuietDatabase {
  readonly component: string;
  readonly source: PostgresSource;
  readonly readPositions: ReadPositions;
  /** `captureServers` captures it, so no snapshot of it stays open. */
  readonly withServer?: true;
}

export interface QuietPorts<Captured> {
  readonly options: ToolOptions;
  readonly clock: Clock;
  /** Closes the snapshots when it aborts. */
  readonly signal: AbortSignal;
  /** Does the work while every program that writes is stopped. */
  halted<T>(work: () => Promise<T>): Promise<{ readonly value: T; readonly milliseconds: number }>;
  /** Captures whole servers before the writers run again. `refuseWriters` rejects with `NotQuiet` if something writes by now. */
  captureServers(refuseWriters: () => Promise<void>): Promise<Captured>;
}

/** What all databases of a node had at one moment. */
export interface QuietMoment<Captured> {
  /** By component. They stay open after the writers run again. */
  readonly opened: ReadonlyMap<string, OpenedSnapshot>;
  /** By component, for databases that were captured with their servers. */
  readonly read: ReadonlyMap<string, QuietReading>;
  readonly servers: Captured;
}

export interface QuietReading {
  readonly at: Instant;
  readonly reading: Reading;
  /** Of PostgreSQL. */
  readonly serverVersion: string;
  /** Also the names of the node's keys. */
  readonly notes: Notes;
}

type Notes = Readonly<Record<string, string>>;

/** How long a server may take to notice that a client has gone. */
const GONE_MS = 10_000;
const LOOK_MS = 200;
/** Servers before PostgreSQL 15 count changed rows up to half a second late. */
const COUNTED_MS = 1_000;

/**
 * Opens a snapshot of each database, and captures whole servers, while nothing writes to any of them: so all show the same
 * moment. The databases are read in the given order: so even a writer that nobody saw cannot put a reader ahead of its
 * source. Rejects with `NotQuiet`; then no snapshot is open.
 */
export async function captureQuiet<Captured>(
  databases: readonly QuietDatabase[],
  { options, clock, signal, halted, captureServers }: QuietPorts<Captured>,
): Promise<QuietMoment<Captured>> {
  const opened = new Map<string, Omit<OpenedSnapshot, 'notes'>>();
  const before = new Map<string, WriteActivity & QuietReading>();
  const close = async () => {
    for (const { snapshot } of opened.values()) await snapshot.close();
  };
  const compare = async (look: (database: QuietDatabase, first: WriteActivity) => Promise<WriteActivity>) => {
    for (const each of databases) {
      const first = before.get(each.component);
      if (first !== undefined) assertNoWrites(each.component, first, await look(each, first));
    }
  };
  try {
    const { value: servers, milliseconds } = await halted(async () => {
      await untilWritersHaveGone(databases, options, signal);
      await sleep(COUNTED_MS, undefined, { signal });
      for (const each of databases) {
        const seen = await writingTo(each, options);
        const at = Instant.parse(clock.now().toISOString());
        const snapshot = await openSnapshot(parseConnection(each.source), options);
        opened.set(each.component, { snapshot, at });
        const { serverVersion } = snapshot;
        const notes = each.withServer === true ? await keyNotes(snapshot.queryFacts) : {};
        const reading = await each.readPositions(snapshot.queryFacts);
        before.set(each.component, { ...seen, at, serverVersion, notes, reading });
        if (each.withServer !== true) continue;
        await snapshot.close();
        opened.delete(each.component);
      }
      const captured = await captureServers(() =>
        compare(async (each, { reading }) => ({ reading, ...(await writingTo(each, options)) })),
      );
      await sleep(COUNTED_MS, undefined, { signal });
      await compare((each) => lookAt(each, options));
      return captured;
    });
    signal.throwIfAborted();
    signal.addEventListener('abort', () => void close(), { once: true });
    const notesAt = (at: Instant): Notes => ({ quietAt: at, secondsStopped: (milliseconds / 1000).toFixed(1) });
    const read = [...before].filter(([name]) => !opened.has(name));
    return {
      opened: new Map([...opened].map(([name, each]) => [name, { ...each, notes: notesAt(each.at) }])),
      read: new Map(
        read.map(([name, { at, reading, serverVersion, notes }]) => {
          return [name, { at, reading, serverVersion, notes: { ...notes, ...notesAt(at) } }];
        }),
      ),
      servers,
    };
  } catch (error) {
    await close();
    // After an abort, errors come from waiting.
    signal.throwIfAborted();
    throw error;
  }
}

/** Returns after some time in any case: then the first look finds them. */
async function untilWritersHaveGone(
  databases: readonly QuietDatabase[],
  options: ToolOptions,
  signal: AbortSignal,
): Promise<void> {
  const end = performance.now() + GONE_MS;
  for (const { source } of databases) {
    await withDatabaseServer(source, options, async (server) => {
      while (performance.now() < end && (await writersIn(server, source)).length > 0) {
        await sleep(LOOK_MS, undefined, { signal });
      }
    });
  }
}

async function lookAt(database: QuietDatabase, options: ToolOptions): Promise<WriteActivity> {
  const snapshot = await openSnapshot(parseConnection(database.source), options);
  try {
    return { reading: await database.readPositions(snapshot.queryFacts), ...(await writingTo(database, options)) };
  } finally {
    await snapshot.close();
  }
}

const writingTo = ({ source }: QuietDatabase, options: ToolOptions): Promise<Omit<WriteActivity, 'reading'>> =>
  withDatabaseServer(source, options, async (server) => ({
    writers: await writersIn(server, source),
    rowsChanged: await server.countChangedRows(parseConnection(source).database),
  }));

async function writersIn(server: DatabaseServer, source: PostgresSource): Promise<string[]> {
  const clients = await server.listClients(parseConnection(source).database);
  return clients.filter(({ mayWrite }) => mayWrite).map(({ text }) => text);
}
