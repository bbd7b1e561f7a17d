import {
  type DBCluster,
  type DBInstance,
  DescribeDBProxyTargetsCommand,
  paginateDescribeBlueGreenDeployments,
  paginateDescribeDBProxies,
  paginateDescribeIntegrations,
  type RDSClient,
} from '@aws-sdk/client-rds';
import { tryRead } from '#core/errors.ts';
import { type DatabaseTies, OLD_RESOURCE_ID, type Tie, type TieKind, type TieScope } from '#core/restore/rds-ties.ts';
import type { SnapshotKind } from '#core/snapshots/snapshots.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { fetchCluster, fetchInstance } from './describe.ts';
import { callRds, callRdsIgnoringError } from './errors.ts';

/** The ties that a database does not name. */
const LISTS = [
  { kind: 'zero-etl', list: listIntegrations },
  { kind: 'blue-green', list: listBlueGreenDeployments },
  { kind: 'proxy', list: listProxiesOfDatabase },
] as const;

/** Lists what is tied to a database. Rejects only if RDS does not describe the database itself. */
export async function listTiesOfDatabase(
  client: RDSClient,
  kind: SnapshotKind,
  id: string,
  scope: TieScope = 'all',
): Promise<DatabaseTies> {
  const lists = scope === 'rename' ? LISTS.filter((each) => each.kind === 'zero-etl') : LISTS;
  const [own, listed] = await Promise.all([
    listOwnTies(client, kind, id),
    Promise.all(
      lists.map(async (each) => ({ kind: each.kind, read: await tryRead(() => each.list(client, kind, id)) })),
    ),
  ]);

  return {
    isGone: own === undefined,
    ties: [
      ...(own ?? []),
      ...listed.flatMap((each) => (each.read.failure === undefined ? toTies(each.kind, each.read.value) : [])),
    ],
    unchecked: listed.flatMap((each) =>
      each.read.failure === undefined ? [] : { kind: each.kind, why: each.read.failure.message },
    ),
  };
}

const toTies = (kind: TieKind, names: readonly (string | undefined)[] = []): Tie[] =>
  names.flatMap((name) => (name === undefined || name === '' ? [] : { kind, name }));

/** The ties that RDS describes with the database. Undefined if that is gone. */
async function listOwnTies(client: RDSClient, kind: SnapshotKind, id: string): Promise<Tie[] | undefined> {
  if (kind === 'cluster') {
    const cluster = await fetchCluster(client, id);
    return cluster && listClusterTies(cluster);
  }

  const instance = await fetchInstance(client, id);
  if (instance === undefined) return undefined;
  const replicas = toTies('replica', instance.ReadReplicaDBInstanceIdentifiers);
  return [...replicas, ...listAccessTies(instance, instance.DbiResourceId)];
}

function listClusterTies(cluster: DBCluster): Tie[] {
  const global = toTies('global', [cluster.GlobalClusterIdentifier]);
  // The replicas of a global database's primary are its other Regions.
  const replicas = global.length > 0 ? [] : toTies('replica', cluster.ReadReplicaIdentifiers);

  // A Multi-AZ cluster is restored with its readers, and auto scaling adds its own.
  const members = cluster.DBClusterInstanceClass === undefined ? (cluster.DBClusterMembers ?? []) : [];
  const readers = members
    .filter(({ IsClusterWriter }) => IsClusterWriter !== true)
    .map(({ DBInstanceIdentifier = '' }) => DBInstanceIdentifier)
    .filter((name) => !name.startsWith('application-autoscaling-'));

  return [
    ...global,
    ...toTies('reader', readers),
    ...replicas,
    ...listAccessTies(cluster, cluster.DbClusterResourceId),
  ];
}

function listAccessTies(database: DBInstance | DBCluster, resourceId = OLD_RESOURCE_ID): Tie[] {
  const roles = (database.AssociatedRoles ?? []).map(({ RoleArn }) => RoleArn);
  const hasIamLogins = database.IAMDatabaseAuthenticationEnabled === true;

  return [
    ...toTies('iam-login', hasIamLogins ? [resourceId] : []),
    ...toTies('role', roles),
    ...toTies('password', [database.MasterUserSecret?.SecretArn]),
  ];
}

const getArnEnding = (kind: SnapshotKind, id: string): string => `:${kind === 'cluster' ? 'cluster' : 'db'}:${id}`;

async function listIntegrations(client: RDSClient, kind: SnapshotKind, id: string): Promise<string[]> {
  const pages = await callRds('the list of zero-ETL integrations', () =>
    Array.fromAsync(paginateDescribeIntegrations({ client }, {})),
  );

  return pages
    .flatMap(({ Integrations = [] }) => Integrations)
    .filter(({ SourceArn }) => SourceArn?.endsWith(getArnEnding(kind, id)))
    .flatMap(({ IntegrationName, IntegrationArn }) => IntegrationName ?? IntegrationArn ?? []);
}

/** A deployment with one of these statuses replicates nothing, and cannot switch over. */
const ENDED_STATUSES = ['SWITCHOVER_COMPLETED', 'DELETING'];

async function listBlueGreenDeployments(client: RDSClient, kind: SnapshotKind, id: string): Promise<string[]> {
  const pages = await callRds('the list of blue/green deployments', () =>
    Array.fromAsync(paginateDescribeBlueGreenDeployments({ client }, {})),
  );
  const ending = getArnEnding(kind, id);

  return pages
    .flatMap(({ BlueGreenDeployments = [] }) => BlueGreenDeployments)
    .filter(({ Status = '' }) => !ENDED_STATUSES.includes(Status))
    .filter(({ Source, Target, SwitchoverDetails = [] }) => {
      const members = [Source, Target, ...SwitchoverDetails.map(({ SourceMember }) => SourceMember)];
      return members.some((arn) => arn?.endsWith(ending));
    })
    .flatMap(({ BlueGreenDeploymentIdentifier }) => BlueGreenDeploymentIdentifier ?? []);
}

const TARGET_TYPES = { instance: 'RDS_INSTANCE', cluster: 'TRACKED_CLUSTER' };

/** RDS throttles an account's calls, and a Region has few proxies. */
const PROXIES_AT_ONCE = 10;

/** A database does not name its proxies, so this asks each proxy of the Region for its targets. */
export async function listProxiesOfDatabase(client: RDSClient, kind: SnapshotKind, id: string): Promise<string[]> {
  const pages = await callRds('the list of proxies', () => Array.fromAsync(paginateDescribeDBProxies({ client }, {})));
  const names = pages
    .flatMap(({ DBProxies = [] }) => DBProxies)
    .filter(({ EngineFamily }) => EngineFamily === 'POSTGRESQL')
    .map(({ DBProxyName = '' }) => DBProxyName);

  const leadsToDatabase = async (name: string): Promise<boolean> => {
    const command = new DescribeDBProxyTargetsCommand({ DBProxyName: name });
    const { Targets = [] } = (await callRdsIgnoringError(name, 'DBProxyNotFound', () => client.send(command))) ?? {};
    return Targets.some(({ Type, RdsResourceId }) => Type === TARGET_TYPES[kind] && RdsResourceId === id);
  };
  const leads = await mapConcurrent(names, leadsToDatabase, PROXIES_AT_ONCE);
  return names.filter((_, index) => leads[index]);
}
