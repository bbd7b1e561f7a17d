import { Duration, Stack, Token } from 'aws-cdk-lib';
import { ArnPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { getDeliveryRoleName } from '#core/aws/deployed-names.ts';
import { buildViaServicePattern } from '#core/aws/partitions.ts';
import type { MemberAccounts } from '#core/members/list.ts';
import { addRolePermission } from '../permissions/grants.ts';
import { formatRoleArn, refuseChangedArn } from '../permissions/roles.ts';
import type { Storage } from '../storage/storage.ts';

/** The ARN is fixed, because members' policies name the role before it exists. */
export function getStackDeliveryRoleArn(scope: Construct, { network, namedRegion, rolePath }: Storage): string {
  return formatRoleArn(scope, Stack.of(scope).account, getDeliveryRoleName(network, namedRegion), rolePath);
}

/**
 * The role that members allow into their buckets. Each session is limited to one bucket and prefix of a listed
 * account, so this policy is the union of what any delivery or check may do. It may delete only test files, to verify
 * that the member denies it. The member list is too long for a policy: `decisions/0015-the-list-of-members.md`.
 */
export function createDeliveryRole(
  scope: Construct,
  storage: Storage,
  accounts: MemberAccounts,
  assumedBy: Role,
): Role {
  const { partition } = Stack.of(scope);
  const roleName = getDeliveryRoleName(storage.network, storage.namedRegion);
  const role = new Role(scope, 'DeliveryRole', {
    roleName,
    assumedBy: new ArnPrincipal(assumedBy.roleArn),
    maxSessionDuration: Duration.hours(1),
  });
  refuseChangedArn(role, roleName, storage.rolePath);
  const excludeOwnAccount = createNotOwnAccountConditionBuilder(scope, accounts);
  const buildMemberObjectArn = (key: string) => `arn:${partition}:s3:::*/ledgerhold/${storage.network}/${key}`;
  storage.grantRead(role, ['chain/*', 'keys/*', 'format.json']);
  addRolePermission(role, {
    because: 'It adds files for members. Each member’s own policy allows that, and the members choose the buckets.',
    actions: ['s3:PutObject', 's3:AbortMultipartUpload'],
    resources: [buildMemberObjectArn('*')],
    conditions: excludeOwnAccount('s3:ResourceAccount'),
  });
  addRolePermission(role, {
    because: 'It reads delivered files to prove them again, if the member’s policy allows it.',
    actions: ['s3:GetObject'],
    resources: [buildMemberObjectArn('*')],
    conditions: excludeOwnAccount('s3:ResourceAccount'),
  });
  addRolePermission(role, {
    because: 'A check tries to delete its own canary, because the member must refuse that.',
    actions: ['s3:DeleteObject'],
    resources: [buildMemberObjectArn('*/canary/*')],
    conditions: excludeOwnAccount('s3:ResourceAccount'),
  });
  addRolePermission(role, {
    because: 'S3 encrypts with the key of the member’s bucket, if it has its own, and decrypts parts to join them.',
    actions: ['kms:GenerateDataKey', 'kms:Decrypt'],
    resources: [`arn:${partition}:kms:*:*:key/*`],
    conditions: {
      StringLike: { 'kms:ViaService': buildViaServicePattern('s3', '*') },
      ...excludeOwnAccount('aws:ResourceAccount'),
    },
  });
  return role;
}

/**
 * Returns a builder for a condition that excludes our own account. Other accounts must allow the role themselves, but
 * in ours this policy alone grants access. The condition is empty if a member has our account, or if the stack has no
 * environment and so does not know its account.
 */
function createNotOwnAccountConditionBuilder(scope: Construct, accounts: MemberAccounts) {
  const { account } = Stack.of(scope);
  const mayBeListed = Token.isUnresolved(account) || Object.values(accounts).includes(account);
  return (key: string): Record<string, Record<string, string>> =>
    mayBeListed ? {} : { StringNotEquals: { [key]: account } };
}
