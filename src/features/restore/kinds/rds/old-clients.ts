import { tryRead } from '#core/errors.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import { askRdsAddress, openRdsDatabase, type ReaderContext } from '#features/shared/databases/database-readers.ts';
import {
  type RdsComponent,
  resolveLoginOrReason,
  toRdsComponent,
  UNKNOWN_HOST,
} from '#features/shared/databases/rds-database.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { isServerFullError } from '#io/postgres/failures.ts';
import type { DatabaseClient } from '#io/postgres/servers/clients.ts';
import { createTargetInUseError } from '#io/postgres/servers/database-server.ts';
import type { ReplacedInstanceClients } from '../../shared/outcomes.ts';
import { retryUnread } from '../../shared/unread.ts';
import { omitPooledClients } from './proxies.ts';

type Replaced = Pick<RdsTarget, 'beside'> & { readonly snapshot: Pick<RdsTarget['snapshot'], 'source' | 'kind'> };

/** The config may name the restored database by now. */
export function getReplacedIdentifier({ config, component }: RdsComponent, { beside, snapshot }: Replaced): string {
  const { rds, rdsCluster } = config.components[component] ?? {};
  const named = rds ?? rdsCluster;
  return named === undefined || named === beside ? snapshot.source : named;
}

/** Lists the clients of the instances that a restore replaces. */
export const queryClientsOfReplacedInstances = async (
  ctx: ReaderContext,
  { node }: Pick<PreparedNode, 'node'>,
  replaced: readonly (readonly [component: string, Replaced])[],
): Promise<ReplacedInstanceClients[]> =>
  (await mapConcurrent(replaced, ([name, target]) => queryClients(ctx, toRdsComponent(node, name), target))).flat();

async function queryClients(
  ctx: ReaderContext,
  part: RdsComponent,
  target: Replaced,
): Promise<ReplacedInstanceClients[]> {
  const { component, config } = part;
  const login = config.components[component]?.positions;
  let database = login?.databaseName ?? component;
  const id = getReplacedIdentifier(part, target);
  let { listClients } = openRdsDatabase(ctx, part, { identifier: id });
  const source = login && config.probe === undefined ? await resolveLoginOrReason(ctx, login) : undefined;
  if (typeof source === 'object') {
    const address = parseConnection(source);
    // After a restore, the config may already point to the restored instance.
    if (address.host.startsWith(`${target.beside}.`)) return [];
    database = address.database;
    // The login's own address also works through a tunnel, and in the Region that the node has left.
    if (address.host !== UNKNOWN_HOST)
      listClients = () => askRdsAddress(ctx, part, source, (reader) => reader.listClients());
  }
  const read = await tryRead(() => retryUnread({}, listClients));
  // A server that is full has clients, so no word of a person from before stands in for this answer.
  if (read.failure !== undefined && isServerFullError(read.failure)) throw read.failure;

  const { clients, unknown } =
    read.failure === undefined
      ? await omitPooledClients(ctx, { kind: target.snapshot.kind, id }, read.value)
      : { clients: [], unknown: read.failure.message };
  return [
    {
      component,
      instance: target.snapshot.source,
      database,
      clients,
      ...(unknown !== undefined && { unknown }),
    },
  ];
}

export const listWriters = ({ clients }: ReplacedInstanceClients): DatabaseClient[] =>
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
