import { Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { type CaptureSources, listRdsSources } from '#core/aws/capture-sources.ts';
import { getClusterSnapshotPrefix, getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { TAG, toRdsRef } from '#core/snapshots/snapshots.ts';
import { addRolePermission, formatArn, listRdsArns } from './grants.ts';

/** The ARNs of the databases of one kind that are captured as snapshots, and of these snapshots. */
interface KindResources {
  /** The kind's name in the actions of RDS. */
  readonly api: 'DB' | 'DBCluster';
  readonly databases: readonly string[];
  readonly snapshots: readonly string[];
}

export type RdsResources = readonly [instances: KindResources, clusters: KindResources];

export const RDS_KINDS = {
  instance: { api: 'DB', database: 'db', snapshot: 'snapshot', getPrefix: getSnapshotPrefix },
  cluster: { api: 'DBCluster', database: 'cluster', snapshot: 'cluster-snapshot', getPrefix: getClusterSnapshotPrefix },
} as const;

export function buildRdsArns(scope: Construct, network: string, captures: CaptureSources): RdsResources {
  const all = Object.entries(captures).flatMap(([node, components]) =>
    listRdsSources(components).map((rds) => ({ node, ...toRdsRef(rds) })),
  );
  const build = (kind: keyof typeof RDS_KINDS): KindResources => {
    const { api, database, snapshot, getPrefix } = RDS_KINDS[kind];
    const sources = all.filter((each) => each.kind === kind);
    const prefixes = new Set(sources.map(({ node }) => getPrefix(network, node)));
    const databases = sources.map(({ id }) => formatArn(scope, 'rds', `${database}:${id}`));
    return { api, databases, snapshots: [...prefixes].map((each) => formatArn(scope, 'rds', `${snapshot}:${each}*`)) };
  };
  return [build('instance'), build('cluster')];
}

export const hasDatabases = (resources: RdsResources): boolean =>
  resources.some(({ databases }) => databases.length > 0);

export function allowDescribingSnapshots(role: Role, resources: RdsResources): void {
  const because =
    'It looks how far a snapshot is, and whether a predecessor’s is complete. Names end in slot and attempt.';
  for (const { api, databases, snapshots } of resources)
    addRolePermission(role, {
      because,
      actions: [`rds:Describe${api}Snapshots`],
      resources: [...databases, ...snapshots],
    });
}

/** Allows taking snapshots of these databases, only with our names and tags. */
export function allowCreatingSnapshots(role: Role, network: string, resources: RdsResources): void {
  const tagged = { StringEquals: { [`aws:RequestTag/${TAG.network}`]: network } };
  for (const { api, databases, snapshots } of resources)
    addRolePermission(role, {
      because: 'It takes snapshots of the databases in the config, with our names and tags.',
      actions: [`rds:Create${api}Snapshot`],
      resources: [...databases, ...snapshots],
      conditions: tagged,
    });
  addRolePermission(role, {
    because: 'It tags a snapshot in the call that creates it. The tags prove the order.',
    actions: ['rds:AddTagsToResource'],
    resources: resources.flatMap(({ snapshots }) => snapshots),
    conditions: tagged,
  });
  allowDescribingSources(role, resources);
  allowDescribingSnapshots(role, resources);
}

/** Allows describing the databases, to check before a snapshot that it is possible and useful. */
export function allowDescribingSources(
  role: Role,
  [{ databases: instances }, { databases: clusters }]: RdsResources,
): void {
  addRolePermission(role, {
    because: 'It checks a database before a snapshot: its kind, state and key, and that it is no replica.',
    actions: ['rds:DescribeDBInstances'],
    // The instances of a cluster are known only at run time.
    resources: clusters.length > 0 ? [...instances, formatArn(role, 'rds', 'db:*')] : instances,
  });
  addRolePermission(role, {
    because: 'It checks a cluster before a snapshot: its state and key, and that it is no replica.',
    actions: ['rds:DescribeDBClusters'],
    resources: clusters,
  });
  const { partition, account } = Stack.of(role);
  addRolePermission(role, {
    because: 'It checks that a member of a global database is its primary. That name is known only at run time.',
    actions: ['rds:DescribeGlobalClusters'],
    resources: clusters.length > 0 ? [`arn:${partition}:rds::${account}:global-cluster:*`] : [],
  });
}

/** RDS cannot filter its listing by tag or prefix, so this covers all snapshots of the account. */
export function allowListingSnapshots(role: Role, because: string): void {
  addRolePermission(role, {
    because,
    actions: ['rds:DescribeDBSnapshots', 'rds:DescribeDBClusterSnapshots'],
    resources: listRdsArns(role, ['db', 'snapshot', 'cluster', 'cluster-snapshot'], '*'),
  });
}

/** Only of snapshots whose name matches `pattern`, and that have the network's tag. */
export function allowDeletingSnapshots(role: Role, network: string, pattern: string, because: string): void {
  addRolePermission(role, {
    because,
    actions: ['rds:DeleteDBSnapshot', 'rds:DeleteDBClusterSnapshot'],
    resources: listRdsArns(role, ['snapshot', 'cluster-snapshot'], pattern),
    conditions: { StringEquals: { [`aws:ResourceTag/${TAG.network}`]: network } },
  });
}
