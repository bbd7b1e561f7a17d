import { omitSecretVariables } from '../../../../config/secrets.ts';
import { ComponentName } from '../../../../core/names.ts';
import type { RdsTarget } from '../../../../core/restore/rds.ts';
import { parseConnection } from '../../../../io/postgres/connection.ts';
import type { DatabaseClient } from '../../../../io/postgres/servers/clients.ts';
import { createTargetInUseError } from '../../../../io/postgres/servers/database-server.ts';
import { queryWithFallback } from '../../../backup/in-progress.ts';
import type { LoadedConfig } from '../../../shared/config.ts';
import type { PreparedNode } from '../../../shared/nodes.ts';
import { resolveLoginOrReason } from '../../../shared/rds-database.ts';
import { listClients } from '../../deployment/node.ts';
import type { ReplacedInstanceClients } from '../../shared/outcomes.ts';

type Replaced = Pick<RdsTarget, 'beside'> & { readonly snapshot: Pick<RdsTarget['snapshot'], 'source'> };

/** Lists the clients of the instances that a restore replaces. Connects with the config's `positions`. */
export async function queryClientsOfReplacedInstances(
  ctx: LoadedConfig,
  { node }: Pick<PreparedNode, 'node'>,
  replaced: readonly (readonly [component: string, Replaced])[],
): Promise<ReplacedInstanceClients[]> {
  const all: ReplacedInstanceClients[] = [];
  for (const [component, { snapshot, beside }] of replaced) {
    const about = { component, instance: snapshot.source, clients: [] };
    const positions = node.components[ComponentName.parse(component)]?.positions;
    const source = positions ? await resolveLoginOrReason(ctx, positions) : 'the config has no `positions` for it';
    if (typeof source === 'string') {
      all.push({ ...about, database: '', unknown: source });
      continue;
    }
    const { host, database } = parseConnection(source);
    // Skip the restored instance (named `beside`): after a restore the config may already point to it.
    if (host.startsWith(`${beside}.`)) continue;
    const childEnv = omitSecretVariables(ctx.secrets.env, ctx.config);
    const { answer: clients, unasked } = await queryWithFallback(() => listClients({ childEnv }, source), []);
    all.push({ ...about, database, clients, ...(unasked !== undefined && { unknown: unasked }) });
  }
  return all;
}

const listWriters = ({ clients }: ReplacedInstanceClients): DatabaseClient[] =>
  clients.filter(({ mayWrite }) => mayWrite);

export const hasWriters = (replacedInstances: readonly ReplacedInstanceClients[]): boolean =>
  replacedInstances.some((old) => listWriters(old).length > 0);

/** Throws `TargetInUse` if a client may write. Read-only clients do no harm, because no database is renamed in RDS. */
export function assertNoWriters(replacedInstances: readonly ReplacedInstanceClients[]): void {
  for (const old of replacedInstances) {
    const writers = listWriters(old);
    if (writers.length > 0) throw createTargetInUseError(`${old.database} of the old ${old.instance}`, writers);
  }
}

/** One message for each instance whose clients are unknown. */
export const describeFailedClientQueries = (replacedInstances: readonly ReplacedInstanceClients[]): string[] =>
  replacedInstances.flatMap(({ instance, unknown }) =>
    unknown === undefined ? [] : [`it is not known who is connected to the old ${instance}: ${unknown}`],
  );
