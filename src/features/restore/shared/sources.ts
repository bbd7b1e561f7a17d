import { getDatabaseNamesByComponent, type RestorePlan } from '#core/restore/plan.ts';
import { type PostgresSource, parseUrlCertificate, parseUrlLogin, setUrlLogin } from '#io/postgres/connection.ts';
import { type LoadedConfig, requireNamedOrOnlyNode } from '../../shared/config.ts';
import { resolveLogin } from '../../shared/logins/database-login.ts';
import { type PreparedNode, toLoginPorts } from '../../shared/nodes.ts';
import { prepareRestoredNode } from './archive.ts';

/** The databases of a node, with the superuser if the config names one. */
export async function resolveSourcesWithSuperuserLogin(
  ctx: LoadedConfig,
  { node, databases }: Pick<PreparedNode, 'node' | 'databases'>,
): Promise<ReadonlyMap<string, PostgresSource>> {
  const sources = new Map(databases);
  for (const [component, { postgres }] of Object.entries(node.components)) {
    const source = databases.get(component);
    if (postgres?.superuser === undefined || source === undefined) continue;
    const { url, readLogin } = await resolveLogin({ url: postgres.superuser }, toLoginPorts(ctx));
    const { user, password = '' } = parseUrlLogin(url);
    // A command and IAM give a password for any user.
    const sharesLogin = password === '' && (postgres.password?.command ?? postgres.password?.rdsIam) !== undefined;
    sources.set(component, {
      ...source,
      url: setUrlLogin(source.url, password, user),
      readLogin: sharesLogin ? source.readLogin : readLogin,
      clientCertificate: parseUrlCertificate(url) ?? source.clientCertificate,
    });
  }
  return sources;
}

/** The same for a plan's node, which may be stopped: the names of the databases come from the plan. */
export async function resolvePlanSources(
  ctx: LoadedConfig,
  plan: RestorePlan,
): Promise<ReadonlyMap<string, PostgresSource>> {
  const node = requireNamedOrOnlyNode(ctx.config, plan.node);
  return resolveSourcesWithSuperuserLogin(ctx, await prepareRestoredNode(ctx, node, getDatabaseNamesByComponent(plan)));
}
