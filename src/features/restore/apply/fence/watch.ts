import type { Clock } from '../../../../core/ports.ts';
import {
  type DatabaseServer,
  openDatabaseServer,
  TargetInUse,
} from '../../../../io/postgres/servers/database-server.ts';
import { pause } from '../../../../local/timers.ts';
import type { Place } from '../target.ts';

/** Watches the databases that a restore replaces, until `end`. */
export interface Watch {
  /**
   * Rejects with `TargetInUse` if a client that may write has connected since the watch began. `unreplaced`: the
   * targets whose old database still has its name.
   */
  refuse(unreplaced: readonly Place[]): Promise<void>;
  /** Polls once more, to notice a program that has connected to the restored database right away. */
  look(): Promise<void>;
  /** Never rejects. */
  end(): Promise<void>;
}

export interface WatchOptions {
  readonly clock: Clock;
  /** Called as soon as a client that may write is seen. */
  readonly onWriter?: ((database: string, client: string) => void) | undefined;
}

const LOOK_SECONDS = 1;

interface Watched {
  readonly place: Place;
  readonly name: string;
  readonly server: DatabaseServer;
  readonly rows: number | undefined;
  readonly writers: Set<string>;
}

/**
 * Polls for clients every second, over its own connections. A client that connects and leaves between two polls is
 * noticed by the rows that it has changed.
 */
export async function watchWriters(places: readonly Place[], { clock, onWriter }: WatchOptions): Promise<Watch> {
  const servers: DatabaseServer[] = [];
  const ended = new AbortController();
  const close = async () => void (await Promise.all(servers.map((server) => server.close())));
  try {
    const watched: Watched[] = [];
    for (const ours of Map.groupBy(places, ({ server }) => server).values()) {
      const [first] = ours;
      if (first === undefined) continue;
      const server = await openDatabaseServer(first.source, first.tools);
      servers.push(server);
      for (const place of ours) {
        const name = place.target.database;
        watched.push({ place, name, server, rows: await server.countChangedRows(name), writers: new Set() });
      }
    }
    const since = clock.now().toISOString();
    const look = async () => {
      for (const { name, server, writers } of watched) {
        for (const { text, mayWrite } of await server.listClients(name)) {
          if (!mayWrite || writers.has(text)) continue;
          writers.add(text);
          onWriter?.(name, text);
        }
      }
    };
    // A connection runs one query at a time.
    let last = Promise.resolve();
    const lookNext = () => {
      last = last.then(look);
      return last;
    };
    const looking = lookUntil(ended.signal, lookNext);
    return {
      look: lookNext,
      refuse: async (unreplaced) => {
        await lookNext();
        for (const { place, name, server, rows, writers } of watched) {
          if (writers.size > 0) throw new TargetInUse(name, [...writers]);
          if (!unreplaced.includes(place)) continue;
          const more = rows === undefined ? 0 : ((await server.countChangedRows(name)) ?? rows) - rows;
          if (more > 0) throw new TargetInUse(name, [`a program that has changed ${more} rows since ${since}`]);
        }
      },
      end: async () => {
        ended.abort();
        await looking;
        await close();
      },
    };
  } catch (error) {
    await close();
    throw error;
  }
}

async function lookUntil(signal: AbortSignal, look: () => Promise<void>): Promise<void> {
  try {
    for (;;) {
      await pause(LOOK_SECONDS, signal);
      await look();
    }
  } catch {
    // The watch has ended, or the server has failed. In that case the next check for writers rejects too.
  }
}
