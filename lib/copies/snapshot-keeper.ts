import { Stack } from 'aws-cdk-lib';
import { AccountPrincipal, PolicyStatement, Role } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import {
  getSecondAccountCopyRoleName,
  getSnapshotCopyPattern,
  getSnapshotPrefix,
  getSnapshotSharingRoleName,
} from '#core/aws/deployed-names.ts';
import { buildViaServicePattern } from '#core/aws/partitions.ts';
import { TAG } from '#core/snapshots/snapshots.ts';
import { addRolePermission, listRdsArns } from '../permissions/grants.ts';
import { formatRoleArn, refuseChangedArn } from '../permissions/roles.ts';

/** Where the snapshots come from. */
export interface SnapshotOrigin {
  readonly network: string;
  readonly account: string;
  readonly rolePath?: string | undefined;
  readonly region: string;
  /** Equal to `region` if role names include the Region; otherwise undefined. */
  readonly namedRegion: string | undefined;
}

/**
 * The role that copies snapshots into the second account. Only one role of the first account may assume it. It cannot
 * delete, share, change or restore snapshots, so an attacker in the first account cannot remove the copies. Only
 * the second account's own retention does (`PruneCopies`).
 */
export function createSnapshotCopyRole(scope: Construct, key: Key, origin: SnapshotOrigin): Role {
  const { network, account, namedRegion, rolePath } = origin;
  const from = formatRoleArn(scope, account, getSnapshotSharingRoleName(network, namedRegion), rolePath);
  const roleName = getSecondAccountCopyRoleName(network, namedRegion);
  const role = new Role(scope, 'SnapshotKeeper', {
    roleName,
    description: `Copies snapshots of ${network} into its second vault`,
    // A condition instead of a role principal, so that the two stacks can be deployed in any order.
    assumedBy: new AccountPrincipal(account).withConditions({ ArnEquals: { 'aws:PrincipalArn': from } }),
  });
  refuseChangedArn(role, roleName, rolePath);
  allowSnapshotCopying(role, origin);
  allowBothKmsKeysViaRds(role, key, origin);
  return role;
}

function allowSnapshotCopying(role: Role, { network, account, region }: SnapshotOrigin): void {
  const { partition, account: secondAccount } = Stack.of(role);
  const kinds = ['snapshot', 'cluster-snapshot'] as const;
  const copies = listRdsArns(role, kinds, getSnapshotCopyPattern(network));
  const sources = kinds.map(
    (kind) => `arn:${partition}:rds:${region}:${account}:${kind}:${getSnapshotPrefix(network)}*`,
  );
  addRolePermission(role, {
    because: 'It copies the snapshots that the first account shares, with names of its own.',
    actions: ['rds:CopyDBSnapshot', 'rds:CopyDBClusterSnapshot'],
    resources: [...sources, ...copies],
  });
  addRolePermission(role, {
    because: 'It tags each copy with its set, in the call that copies.',
    actions: ['rds:AddTagsToResource'],
    resources: copies,
    conditions: { StringEquals: { [`aws:RequestTag/${TAG.network}`]: network } },
  });
  addRolePermission(role, {
    because: 'In an account that has never had a database, RDS creates its own role with the rights of the caller.',
    actions: ['iam:CreateServiceLinkedRole'],
    resources: [`arn:${partition}:iam::${secondAccount}:role/aws-service-role/rds.amazonaws.com/AWSServiceRoleForRDS`],
    conditions: { StringEquals: { 'iam:AWSServiceName': 'rds.amazonaws.com' } },
  });
  addRolePermission(role, {
    because: 'It looks how far a copy is. RDS also needs the right to the database, which is not in this account.',
    actions: ['rds:DescribeDBSnapshots', 'rds:DescribeDBClusterSnapshots'],
    resources: [...listRdsArns(role, ['db', 'cluster'], '*'), ...copies],
  });
  addRolePermission(role, {
    because: 'It reads how many copies fit into the quota, which belongs to the account and has no ARN.',
    actions: ['rds:DescribeAccountAttributes'],
    resources: ['*'],
  });
}

const SOURCE_KEY_ACTIONS = [
  'kms:Decrypt',
  'kms:DescribeKey',
  'kms:GenerateDataKeyWithoutPlaintext',
  'kms:ReEncryptFrom',
];
export const TARGET_KEY_ACTIONS: readonly string[] = [
  'kms:Decrypt',
  'kms:DescribeKey',
  'kms:Encrypt',
  'kms:GenerateDataKey',
  'kms:GenerateDataKeyWithoutPlaintext',
  'kms:ReEncryptTo',
];

/** Lets the second account's role copy the snapshots that a key of the first account encrypts. */
export function admitSnapshotCopyRole(
  key: Key,
  { network, namedRegion, rolePath }: Omit<SnapshotOrigin, 'account' | 'region'>,
  secondAccount: string,
): void {
  const role = formatRoleArn(key, secondAccount, getSecondAccountCopyRoleName(network, namedRegion), rolePath);
  key.addToResourcePolicy(
    new PolicyStatement({
      principals: [new AccountPrincipal(secondAccount)],
      actions: [...SOURCE_KEY_ACTIONS, 'kms:CreateGrant'],
      resources: ['*'],
      conditions: { ArnEquals: { 'aws:PrincipalArn': role } },
    }),
  );
}

/** RDS uses both keys with its caller's permissions: the source's to decrypt, the second vault's to encrypt. */
function allowBothKmsKeysViaRds(role: Role, key: Key, { account, region }: SnapshotOrigin): void {
  const { partition, region: secondRegion } = Stack.of(role);
  const sourceKeys = `arn:${partition}:kms:${region}:${account}:key/*`;
  const listRdsViaServicePatterns = (...regions: string[]) =>
    [...new Set(regions)].map((each) => buildViaServicePattern('rds', each));
  const viaRds = { StringLike: { 'kms:ViaService': listRdsViaServicePatterns(region, secondRegion) } };
  addRolePermission(role, {
    because: 'RDS decrypts a shared snapshot with its key. The key’s policy in the first account must allow it too.',
    actions: SOURCE_KEY_ACTIONS,
    resources: [sourceKeys],
    conditions: viaRds,
  });
  addRolePermission(role, {
    because: 'RDS encrypts the copy with the key of the second vault.',
    actions: TARGET_KEY_ACTIONS,
    resources: [key.keyArn],
    conditions: viaRds,
  });
  addRolePermission(role, {
    because: 'RDS goes on copying after the call, so it gets grants for both keys. Only AWS services can get them.',
    actions: ['kms:CreateGrant'],
    resources: [sourceKeys, key.keyArn],
    conditions: { ...viaRds, Bool: { 'kms:GrantIsForAWSResource': 'true' } },
  });
}
