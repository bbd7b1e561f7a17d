import type { Role } from 'aws-cdk-lib/aws-iam';
import { getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { DRILL_PREFIX, DRILL_TAG, type DrillNetwork } from '#core/drills/copies.ts';
import {
  addRolePermission,
  buildViaServiceCondition,
  formatAnyKeyArn,
  formatArn,
  listRdsArns,
} from '../permissions/grants.ts';

/** The drill copies of all networks share one name prefix. Only their tags distinguish them. */
const getDrillDatabaseArnPatterns = (role: Role): string[] => listRdsArns(role, ['db', 'cluster'], `${DRILL_PREFIX}*`);
const buildRequestTagCondition = (network: string) => ({
  StringEquals: { [`aws:RequestTag/${DRILL_TAG.network}`]: network },
});
const buildResourceTagCondition = (network: string) => ({
  StringEquals: { [`aws:ResourceTag/${DRILL_TAG.network}`]: network },
});

/** Allows restoring the network's snapshots, only with the drill name and tag, and only into the isolated network. */
export function allowRestoringSnapshots(
  role: Role,
  network: string,
  { subnetGroup }: DrillNetwork,
  prefix: string = getSnapshotPrefix(network),
): void {
  const snapshots = listRdsArns(role, ['snapshot', 'cluster-snapshot'], `${prefix}*`);
  const defaults = listRdsArns(role, ['pg', 'cluster-pg', 'og'], 'default*');
  const subnets = formatArn(role, 'rds', `subgrp:${subnetGroup}`);
  const actions = ['rds:RestoreDBInstanceFromDBSnapshot', 'rds:RestoreDBClusterFromSnapshot', 'rds:CreateDBInstance'];
  addRolePermission(role, {
    because: 'It restores snapshots only as copies with our name and tag.',
    actions,
    resources: getDrillDatabaseArnPatterns(role),
    conditions: buildRequestTagCondition(network),
  });
  // IAM judges each resource of a call separately, and may give the request's tags only to the one that gets them.
  addRolePermission(role, {
    because:
      'A restore also names a snapshot and groups. The only subnet group that it may use is in the isolated network.',
    actions,
    resources: [...snapshots, ...defaults, subnets],
  });
  addRolePermission(role, {
    because: 'It tags a copy in the call that creates it, so that the next drill finds and removes it in any case.',
    actions: ['rds:AddTagsToResource'],
    resources: getDrillDatabaseArnPatterns(role),
    conditions: buildRequestTagCondition(network),
  });
  addRolePermission(role, {
    because: 'It checks whether a snapshot is the sealed one. Names end in slot and attempt.',
    actions: ['rds:DescribeDBSnapshots', 'rds:DescribeDBClusterSnapshots'],
    resources: [...listRdsArns(role, ['db', 'cluster'], '*'), ...snapshots],
  });
  addRolePermission(role, {
    because: 'It chooses a later minor version if RDS has retired that of a snapshot. The call has no resource.',
    actions: ['rds:DescribeDBEngineVersions'],
    resources: ['*'],
  });
  allowDescribingCopies(role);
  allowKmsKeyUseViaRds(role);
}

/** RDS uses a snapshot's KMS key with its caller's permissions. */
function allowKmsKeyUseViaRds(role: Role): void {
  const keys = [formatAnyKeyArn(role)];
  const viaRds = buildViaServiceCondition(role, 'rds');
  addRolePermission(role, {
    because: 'RDS decrypts the snapshot with its key, which is known only at run time.',
    actions: ['kms:Decrypt', 'kms:DescribeKey', 'kms:GenerateDataKeyWithoutPlaintext'],
    resources: keys,
    conditions: viaRds,
  });
  addRolePermission(role, {
    because: 'RDS uses the key as long as the copy exists, so it gets a grant. Only AWS services can get one.',
    actions: ['kms:CreateGrant'],
    resources: keys,
    conditions: { ...viaRds, Bool: { 'kms:GrantIsForAWSResource': 'true' } },
  });
}

/** Allows describing drill copies and setting their password. */
export function allowPreparingCopies(role: Role, network: string): void {
  addRolePermission(role, {
    because:
      'It gives a copy a new password, because the production secret must not be used. Only copies have this tag.',
    actions: ['rds:ModifyDBInstance', 'rds:ModifyDBCluster'],
    resources: getDrillDatabaseArnPatterns(role),
    conditions: buildResourceTagCondition(network),
  });
  allowDescribingCopies(role);
}

function allowDescribingCopies(role: Role): void {
  addRolePermission(role, {
    because: 'It looks whether a copy is available, and where.',
    actions: ['rds:DescribeDBInstances', 'rds:DescribeDBClusters'],
    resources: getDrillDatabaseArnPatterns(role),
  });
}

/** Allows finding and deleting drill copies, and no other databases. */
export function allowDeletingCopies(role: Role, network: string): void {
  addRolePermission(role, {
    because: 'It finds copies by their tags among all databases, because RDS cannot list fewer.',
    actions: ['rds:DescribeDBInstances', 'rds:DescribeDBClusters'],
    resources: listRdsArns(role, ['db', 'cluster'], '*'),
  });
  addRolePermission(role, {
    because: 'It deletes copies of drills, which have our name and this network’s tag.',
    actions: ['rds:DeleteDBInstance', 'rds:DeleteDBCluster'],
    resources: getDrillDatabaseArnPatterns(role),
    conditions: buildResourceTagCondition(network),
  });
}

export function allowFindingGroups(role: Role): void {
  addRolePermission(role, {
    because: 'It checks that the groups for a real recovery exist.',
    actions: ['DBSubnet', 'DBParameter', 'DBClusterParameter', 'Option'].map((each) => `rds:Describe${each}Groups`),
    resources: listRdsArns(role, ['subgrp', 'pg', 'cluster-pg', 'og'], '*'),
  });
  addRolePermission(role, {
    because: 'It checks that the security groups for a real recovery exist. EC2 allows this only for all of them.',
    actions: ['ec2:DescribeSecurityGroups'],
    resources: ['*'],
  });
  addRolePermission(role, {
    because: 'It checks that the key of a snapshot copy is enabled, as the plan of a real recovery does.',
    actions: ['kms:DescribeKey'],
    resources: [formatAnyKeyArn(role)],
  });
}
