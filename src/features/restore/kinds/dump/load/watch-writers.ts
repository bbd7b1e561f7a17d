import type { Clock } from '#core/ports.ts';
import { formatCount } from '#core/text/format-count.ts';
import { type DatabaseServer, openDatabaseServer, TargetInUse } from '#io/postgres/servers/database-server.ts';
import { pause } from '#local/timers.ts';
import type { TargetDatabase } from './destination.ts';

/** Watches the databases that a restore replaces, until it is disposed of. That never rejects. */
export interface WriterWatch extends AsyncDisposable {
  /**
   * Rejects with `TargetInUse` if a client that may write has connected since the watch began. `unreplaced`: the
   * targets whose old database still has its name.
   */
  assertNoWriters(unreplaced: readonly TargetDatabase[]): Promise<void>;
  /** Polls once more, to notice a program that has connected to the restored database right away. */
  poll(): Promise<void>;
  /** Runs `work` between two polls: a poll may connect to a database, which blocks its rename. */
  whilePaused(work: () => Promise<void>): Promise<void>;
}

export interface WatchOptions {
  readonly clock: Clock;
  /** Called as soon as a client that may write is seen. */
  readonly onWarning?: (message: string) => void;
}

const POLL_SECONDS = 1;

interface Watched {
  readonly destination: TargetDatabase;
  readonly name: string;
  readonly server: DatabaseServer;
  readonly rows: number | undefined;
  readonly writers: Set<string>;
}

/**
 * Polls for clients every second, over its own connections. A client that connects and leaves between two polls is
 * noticed by the rows that it has changed.
 */
export async function watchWriters(
  destinations: readonly TargetDatabase[],
  { clock, onWarning }: WatchOptions,
): Promise<WriterWatch> {
  const servers: DatabaseServer[] = [];
  const ended = new AbortController();
  const closeServerConnections = async () => void (await Promise.all(servers.map((server) => server.close())));
  try {
    const watched: Watched[] = [];
    for (const onServer of Map.groupBy(destinations, ({ server }) => server).values()) {
      const [first] = onServer;
      if (first === undefined) continue;
      const server = await openDatabaseServer(first.source, first.tools, { reconnects: true });
      servers.push(server);
      for (const destination of onServer) {
        const name = destination.target.database;
        watched.push({ destination, name, server, rows: await server.countChangedRows(name), writers: new Set() });
      }
    }
    const since = clock.now().toISOString();
    const poll = async () => {
      for (const { name, server, writers } of watched) {
        for (const { text, mayWrite } of await server.listClients(name)) {
          if (!mayWrite || writers.has(text)) continue;
          writers.add(text);
          onWarning?.(`the node is not stopped: ${name} is in use by ${text}`);
        }
      }
    };
    // A connection runs one query at a time. After a failed poll all later ones reject too: a writer may be unseen.
    let last = Promise.resolve();
    const enqueue = (work: () => Promise<void>) => {
      last = last.then(work);
      return last;
    };
    const enqueuePoll = () => enqueue(poll);
    const polling = pollUntilAborted(ended.signal, enqueuePoll);
    return {
      poll: enqueuePoll,
      whilePaused: enqueue,
      assertNoWriters: async (unreplaced) => {
        await enqueuePoll();
        for (const { destination, name, server, rows, writers } of watched) {
          if (writers.size > 0) throw new TargetInUse(name, [...writers]);
          if (!unreplaced.includes(destination)) continue;
          const more = rows === undefined ? 0 : ((await server.countChangedRows(name)) ?? rows) - rows;
          if (more > 0)
            throw new TargetInUse(name, [`a program that has changed ${formatCount(more, 'row')} since ${since}`]);
        }
      },
      [Symbol.asyncDispose]: async () => {
        ended.abort();
        // First, because a poll may be waiting for its server.
        await closeServerConnections();
        await polling;
      },
    };
  } catch (error) {
    await closeServerConnections();
    throw error;
  }
}

async function pollUntilAborted(signal: AbortSignal, poll: () => Promise<void>): Promise<void> {
  try {
    for (;;) {
      await pause(POLL_SECONDS, signal);
      await poll();
    }
  } catch {
    // The watch has ended, or the server has failed. In that case the next check for writers rejects too.
  }
}
