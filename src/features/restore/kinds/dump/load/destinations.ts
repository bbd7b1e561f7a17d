import type { RestorePlan } from '#core/restore/plan.ts';
import { RestoreRunning } from '#features/restore/shared/errors.ts';
import { assertSameDatabase, getConnectionKey } from '#features/restore/shared/server-address.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { type DatabaseServer, openDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import { queryNextRestoreStep, type TargetDatabase } from './destination.ts';

/** The databases of a plan, with a connection to each of their servers. */
export interface Destinations extends AsyncDisposable {
  readonly plan: RestorePlan;
  /** In the plan's order. */
  readonly all: readonly TargetDatabase[];
  groupByServer(): ReadonlyMap<DatabaseServer, readonly TargetDatabase[]>;
  /** Locks out other restores of these databases, and ends the statements that a killed one has left. Rejects with `RestoreRunning`. */
  lock(): Promise<void>;
  close(): Promise<void>;
}

export interface DestinationOptions extends ToolOptions {
  /** The config's database for a component, with its password. */
  readonly source: (component: string) => PostgresSource;
}

/** Rejects with `PlanOutdated` if the config has another database than the plan. */
export async function openDestinations(plan: RestorePlan, options: DestinationOptions): Promise<Destinations> {
  const servers = new Map<string, DatabaseServer>();
  const close = async () => void (await Promise.all([...servers.values()].map((server) => server.close())));
  try {
    const all: TargetDatabase[] = [];
    for (const component of plan.components) {
      const { target } = component;
      if (target.kind !== 'database') continue;
      const source = options.source(component.component);
      assertSameDatabase(component.component, target, source);
      const key = getConnectionKey(source);
      const server = servers.get(key) ?? (await openDatabaseServer(source, options, { reconnects: true }));
      servers.set(key, server);
      all.push({ plan, component, target, source, server, tools: options });
    }
    return {
      plan,
      all,
      groupByServer: () => Map.groupBy(all, ({ server }) => server),
      lock: async () => {
        // A lock for the whole node could meet itself, because two users or two addresses can lead to one server.
        for (const { server, component } of all) {
          const name = `restore ${plan.network}/${plan.node}/${component.component}`;
          if (!(await server.tryLock(name))) throw new RestoreRunning(plan.node);
        }
        for (const destination of all) {
          const state = await queryNextRestoreStep(destination);
          if (state.next === 'restore' && state.beside === 'leftover')
            await destination.server.terminateOwnClients(state.names.beside);
        }
      },
      close,
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}
