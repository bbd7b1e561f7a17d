import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { getClusterSnapshotPrefix, getSnapshotPrefix } from '../../src/core/deployed-names.ts';
import { type CaptureSources, listRdsSources } from '../../src/core/snapshots/capture-sources.ts';
import { TAG } from '../../src/core/snapshots/snapshots.ts';
import { addRolePermission, formatAnyKeyArn, formatArn, listRdsArns } from '../grants.ts';

/** ARNs of the databases that are captured as snapshots, and of these snapshots. */
export interface RdsResources {
  readonly instances: readonly string[];
  readonly clusters: readonly string[];
  readonly instanceSnapshots: readonly string[];
  readonly clusterSnapshots: readonly string[];
}

export function buildRdsArns(scope: Construct, network: string, captures: CaptureSources): RdsResources {
  const buildArn = (kind: string, name: string) => formatArn(scope, 'rds', `${kind}:${name}`);
  const sources = Object.entries(captures).flatMap(([node, components]) =>
    listRdsSources(components).map((rds) => ({ node, ...rds })),
  );
  const listSourcesByKind = (kind: 'instance' | 'cluster') =>
    sources.flatMap((source) => (kind in source ? [{ node: source.node, id: String(Object.values(source)[1]) }] : []));
  const prefixByKind = { instance: getSnapshotPrefix, cluster: getClusterSnapshotPrefix };
  const buildSnapshotArns = (kind: 'instance' | 'cluster', resourceType: string) =>
    [...new Set(listSourcesByKind(kind).map(({ node }) => `${prefixByKind[kind](network, node)}*`))].map((name) =>
      buildArn(resourceType, name),
    );
  return {
    instances: listSourcesByKind('instance').map(({ id }) => buildArn('db', id)),
    clusters: listSourcesByKind('cluster').map(({ id }) => buildArn('cluster', id)),
    instanceSnapshots: buildSnapshotArns('instance', 'snapshot'),
    clusterSnapshots: buildSnapshotArns('cluster', 'cluster-snapshot'),
  };
}

export function allowDescribingSnapshots(
  role: Role,
  { instances, clusters, instanceSnapshots, clusterSnapshots }: RdsResources,
): void {
  addRolePermission(role, {
    because: 'It looks how far a snapshot is, and whether a predecessor’s is complete. Names end in slot and attempt.',
    actions: ['rds:DescribeDBSnapshots'],
    resources: [...instances, ...instanceSnapshots],
  });
  addRolePermission(role, {
    because: 'It looks how far a snapshot is, and whether a predecessor’s is complete. Names end in slot and attempt.',
    actions: ['rds:DescribeDBClusterSnapshots'],
    resources: [...clusters, ...clusterSnapshots],
  });
}

/** Allows taking snapshots of these databases, only with our names and tags. */
export function allowCreatingSnapshots(role: Role, network: string, resources: RdsResources): void {
  const { instances, clusters, instanceSnapshots, clusterSnapshots } = resources;
  const tagged = { StringEquals: { [`aws:RequestTag/${TAG.network}`]: network } };
  const because = 'It takes snapshots of the databases in the config, with our names and tags.';
  addRolePermission(role, {
    because,
    actions: ['rds:CreateDBSnapshot'],
    resources: [...instances, ...instanceSnapshots],
    conditions: tagged,
  });
  addRolePermission(role, {
    because,
    actions: ['rds:CreateDBClusterSnapshot'],
    resources: [...clusters, ...clusterSnapshots],
    conditions: tagged,
  });
  addRolePermission(role, {
    because: 'It tags a snapshot in the call that creates it. The tags prove the order.',
    actions: ['rds:AddTagsToResource'],
    resources: [...instanceSnapshots, ...clusterSnapshots],
    conditions: tagged,
  });
  allowDescribingSources(role, resources);
  allowDescribingSnapshots(role, resources);
}

/** Allows describing the databases, to check before a snapshot that it is possible and useful. */
export function allowDescribingSources(role: Role, { instances, clusters }: RdsResources): void {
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
}

/** Allows describing KMS keys, to detect the default RDS key, which other accounts cannot use. */
export function allowDescribingKmsKeys(role: Role, { instances, clusters }: RdsResources): void {
  addRolePermission(role, {
    because: 'It refuses a database whose key other accounts cannot use. The key is known only at run time.',
    actions: ['kms:DescribeKey'],
    resources: instances.length + clusters.length === 0 ? [] : [formatAnyKeyArn(role)],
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
