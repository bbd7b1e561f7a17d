import { ArnFormat, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { snapshotPrefix } from '../../src/core/deployed-names.ts';
import { DRILL_PREFIX, DRILL_TAG, type DrillPlace } from '../../src/core/drills/copies.ts';
import { viaService } from '../../src/core/partitions.ts';
import { allow } from '../grants.ts';

const arnIn =
  (role: Role) =>
  (resource: string, resourceName: string): string =>
    Stack.of(role).formatArn({ service: 'rds', resource, resourceName, arnFormat: ArnFormat.COLON_RESOURCE_NAME });

/** Of the copies, which the drills of all networks call alike. Their tags tell them apart. */
const copies = (role: Role): string[] => ['db', 'cluster'].map((kind) => arnIn(role)(kind, `${DRILL_PREFIX}*`));
const asked = (network: string) => ({ StringEquals: { [`aws:RequestTag/${DRILL_TAG.network}`]: network } });
const tagged = (network: string) => ({ StringEquals: { [`aws:ResourceTag/${DRILL_TAG.network}`]: network } });

/** The right to restore the network's snapshots, only as copies with our name and tag, and only into the isolated network. */
export function allowRestoring(role: Role, network: string, { subnetGroup }: DrillPlace): void {
  const arn = arnIn(role);
  const snapshots = ['snapshot', 'cluster-snapshot'].map((kind) => arn(kind, `${snapshotPrefix(network)}*`));
  const defaults = ['pg', 'cluster-pg', 'og'].map((kind) => arn(kind, 'default*'));
  allow(role, {
    because:
      'It restores snapshots as copies with our name and tag. The only subnet group that it may use is in the isolated network.',
    actions: ['rds:RestoreDBInstanceFromDBSnapshot', 'rds:RestoreDBClusterFromSnapshot', 'rds:CreateDBInstance'],
    resources: [...copies(role), ...snapshots, ...defaults, arn('subgrp', subnetGroup)],
    conditions: asked(network),
  });
  allow(role, {
    because: 'It tags a copy in the call that creates it, so that the next drill finds and removes it in any case.',
    actions: ['rds:AddTagsToResource'],
    resources: copies(role),
    conditions: asked(network),
  });
  allow(role, {
    because: 'It checks whether a snapshot is the sealed one. Names end in slot and attempt.',
    actions: ['rds:DescribeDBSnapshots', 'rds:DescribeDBClusterSnapshots'],
    resources: [arn('db', '*'), arn('cluster', '*'), ...snapshots],
  });
  allowLookingAtCopies(role);
  allowKeys(role);
}

/** RDS uses the key of a snapshot with the rights of its caller. */
function allowKeys(role: Role): void {
  const { partition, region, account } = Stack.of(role);
  const keys = [`arn:${partition}:kms:${region}:${account}:key/*`];
  const viaRds = { StringLike: { 'kms:ViaService': viaService('rds', region) } };
  allow(role, {
    because: 'RDS decrypts the snapshot with its key, which is known only at run time.',
    actions: ['kms:Decrypt', 'kms:DescribeKey', 'kms:GenerateDataKeyWithoutPlaintext'],
    resources: keys,
    conditions: viaRds,
  });
  allow(role, {
    because: 'RDS uses the key as long as the copy exists, so it gets a grant. Only AWS services can get one.',
    actions: ['kms:CreateGrant'],
    resources: keys,
    conditions: { ...viaRds, Bool: { 'kms:GrantIsForAWSResource': 'true' } },
  });
}

/** The right to look at copies, and to give them a new password. */
export function allowChecking(role: Role, network: string): void {
  allow(role, {
    because:
      'It gives a copy a new password, because the production secret must not be used. Only copies have this tag.',
    actions: ['rds:ModifyDBInstance', 'rds:ModifyDBCluster'],
    resources: copies(role),
    conditions: tagged(network),
  });
  allowLookingAtCopies(role);
}

function allowLookingAtCopies(role: Role): void {
  allow(role, {
    because: 'It looks whether a copy is available, and where.',
    actions: ['rds:DescribeDBInstances', 'rds:DescribeDBClusters'],
    resources: copies(role),
  });
}

/** The right to delete copies, and nothing else. */
export function allowCleaning(role: Role, network: string): void {
  const arn = arnIn(role);
  allow(role, {
    because: 'It finds copies by their tags among all databases, because RDS cannot list fewer.',
    actions: ['rds:DescribeDBInstances', 'rds:DescribeDBClusters'],
    resources: [arn('db', '*'), arn('cluster', '*')],
  });
  allow(role, {
    because: 'It deletes copies of drills, which have our name and this network’s tag.',
    actions: ['rds:DeleteDBInstance', 'rds:DeleteDBCluster'],
    resources: copies(role),
    conditions: tagged(network),
  });
}
