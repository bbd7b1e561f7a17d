import { readSecret } from '../../../config/secrets.ts';
import { getDatabaseNamesByComponent, type RestorePlan } from '../../../core/restore/plan.ts';
import type { PostgresSource } from '../../../io/postgres/connection.ts';
import { type LoadedConfig, requireNamedOrOnlyNode } from '../../shared/config.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';

/** The databases of a node, with the superuser if the config names one. */
export async function resolveSourcesWithSuperuserLogin(
  { secrets }: LoadedConfig,
  { node, databases }: Pick<PreparedNode, 'node' | 'databases'>,
): Promise<ReadonlyMap<string, PostgresSource>> {
  const sources = new Map(databases);
  for (const [component, { postgres }] of Object.entries(node.components)) {
    const source = databases.get(component);
    if (postgres?.superuser === undefined || source === undefined) continue;
    const { superuser } = postgres;
    const url = typeof superuser === 'string' ? superuser : await readSecret(superuser, secrets);
    sources.set(component, { ...source, url: withCredentials(source.url, url) });
  }
  return sources;
}

/** The same for a plan's node, which may be stopped: the names of the databases come from the plan. */
export async function resolvePlanSources(
  ctx: LoadedConfig,
  plan: RestorePlan,
): Promise<ReadonlyMap<string, PostgresSource>> {
  const node = requireNamedOrOnlyNode(ctx.config, plan.node);
  return resolveSourcesWithSuperuserLogin(ctx, await prepareSetNode(ctx, node, getDatabaseNamesByComponent(plan)));
}

const USER = /^([a-z]+:\/\/)(?:([^@/]*)@)?/;

/** Returns `url` with the user and password of `credentialsUrl`. */
const withCredentials = (url: string, credentialsUrl: string): string =>
  url.replace(USER, (_, scheme: string) => `${scheme}${USER.exec(credentialsUrl)?.[2] ?? ''}@`);
