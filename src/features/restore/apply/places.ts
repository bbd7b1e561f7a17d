import type { RestorePlan } from '../../../core/restore/plan.ts';
import { type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import { type DatabaseServer, openDatabaseServer } from '../../../io/postgres/servers/database-server.ts';
import type { ToolOptions } from '../../../io/postgres/tools.ts';
import { PlanOutdated, RestoreRunning } from './errors.ts';
import type { Place } from './target.ts';

/** The databases of a plan, with a connection to each of their servers. */
export interface Places {
  readonly plan: RestorePlan;
  /** In the plan's order. */
  readonly all: readonly Place[];
  of(component: string): Place | undefined;
  byServer(): ReadonlyMap<DatabaseServer, readonly Place[]>;
  /** Locks out other restores of the node. Rejects with `RestoreRunning`. */
  lock(): Promise<void>;
  close(): Promise<void>;
}

export interface PlacesOptions extends ToolOptions {
  readonly source: (component: string) => PostgresSource;
}

/** Rejects with `PlanOutdated` if the config has another database than the plan. */
export async function openPlaces(plan: RestorePlan, options: PlacesOptions): Promise<Places> {
  const servers = new Map<string, DatabaseServer>();
  const close = async () => void (await Promise.all([...servers.values()].map((server) => server.close())));
  try {
    const all: Place[] = [];
    for (const component of plan.components) {
      const { target } = component;
      if (target.kind !== 'database') continue;
      const source = options.source(component.component);
      refuseOther(component.component, target, source);
      const key = serverKey(source);
      const server = servers.get(key) ?? (await openDatabaseServer(source, options));
      servers.set(key, server);
      all.push({ plan, component, target, source, server, tools: options });
    }
    return {
      plan,
      all,
      of: (name) => all.find(({ component }) => component.component === name),
      byServer: () => Map.groupBy(all, ({ server }) => server),
      lock: async () => {
        // Several users of one server have a connection each, but only one of them can take the lock.
        for (const server of new Map(all.map((place) => [place.target.server, place.server])).values()) {
          if (!(await server.tryLock(`restore ${plan.network}/${plan.node}`))) throw new RestoreRunning(plan.node);
        }
      },
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Identifies a connection. Includes the user, because a transaction runs as one user. */
export function serverKey(source: PostgresSource): string {
  const { host, port, user, via } = parseConnection(source);
  return JSON.stringify([host, port, user, via]);
}

/** The address of a server, for people and plans: without user and password. */
export function serverName(source: PostgresSource): string {
  const { host, port, via } = parseConnection(source);
  const at = host === '' ? `port ${port}` : `${host}:${port}`;
  return via.length === 0 ? at : `${at} behind ${via.join(' ')}`;
}

function refuseOther(component: string, target: { server: string; database: string }, source: PostgresSource): void {
  const now = { server: serverName(source), database: parseConnection(source).database };
  if (now.server === target.server && now.database === target.database) return;
  throw new PlanOutdated(
    `${component} is now database ${now.database} on ${now.server}, but was ${target.database} on ${target.server}`,
  );
}
