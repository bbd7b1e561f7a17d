import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import { getIntermediateCopyPrefix, getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { TAG } from '#core/snapshots/snapshots.ts';
import { addRolePermission, buildViaServiceCondition, formatArn, listRdsArns } from '../permissions/grants.ts';
import { allowDeletingSnapshots, allowListingSnapshots } from '../permissions/rds-permissions.ts';
import { createOrImportRetainedKey } from '../storage/retained-key.ts';
import type { Storage } from '../storage/storage.ts';
import { admitSnapshotCopyRole, TARGET_KEY_ACTIONS } from './snapshot-keeper.ts';

/** A separate key, because the second account may decrypt with it. */
export function createIntermediateKey(scope: Construct, storage: Storage, secondAccount: string): Key {
  const key = createOrImportRetainedKey(scope, 'IntermediateKey', {
    network: storage.network,
    purpose: 'Intermediate',
    description:
      'encrypts RDS snapshots on their way to the second vault. If it is deleted after the stack, nothing is lost.',
  });
  admitSnapshotCopyRole(key, storage, secondAccount);
  return key;
}

/** Allows making and deleting intermediate copies. The snapshots of backups have other names, and cannot be deleted. */
export function allowIntermediateCopies(role: Role, network: string, key: Key): void {
  const kinds = ['snapshot', 'cluster-snapshot'];
  const copies = `${getIntermediateCopyPrefix(network)}*`;
  const tagged = { StringEquals: { [`aws:RequestTag/${TAG.network}`]: network } };

  addRolePermission(role, {
    because: 'It makes an intermediate copy of a snapshot that `aws/rds` encrypts. RDS checks source and target.',
    actions: ['rds:CopyDBSnapshot', 'rds:CopyDBClusterSnapshot'],
    resources: listRdsArns(role, kinds, `${getSnapshotPrefix(network)}*`),
    conditions: tagged,
  });
  addRolePermission(role, {
    because: 'It tags an intermediate copy with its backup, in the call that copies.',
    actions: ['rds:AddTagsToResource'],
    resources: listRdsArns(role, kinds, copies),
    conditions: tagged,
  });
  addRolePermission(role, {
    because: 'It leaves room for the next backups in the quota, which belongs to the account and has no ARN.',
    actions: ['rds:DescribeAccountAttributes'],
    resources: ['*'],
  });
  allowListingSnapshots(role, 'It finds the intermediate copies of earlier runs. RDS cannot filter by name or tag.');
  allowDeletingSnapshots(role, network, copies, 'It deletes the intermediate copies that are no longer needed.');

  allowKeyUse(role, key);
}

/** The source's key needs no statement: the policy of `aws/rds` lets the whole account use it through RDS. */
function allowKeyUse(role: Role, key: Key): void {
  const viaRds = buildViaServiceCondition(role, 'rds');

  addRolePermission(role, {
    because: 'It checks whether AWS manages the key of a snapshot. The key is known only at run time.',
    actions: ['kms:DescribeKey'],
    resources: [formatArn(role, 'kms', 'key/*')],
  });
  addRolePermission(role, {
    because: 'RDS encrypts an intermediate copy with the permissions of the caller.',
    actions: TARGET_KEY_ACTIONS,
    resources: [key.keyArn],
    conditions: viaRds,
  });
  addRolePermission(role, {
    because: 'RDS continues to copy after the call, so it gets a grant. Only AWS services can get one.',
    actions: ['kms:CreateGrant'],
    resources: [key.keyArn],
    conditions: { ...viaRds, Bool: { 'kms:GrantIsForAWSResource': 'true' } },
  });
}
