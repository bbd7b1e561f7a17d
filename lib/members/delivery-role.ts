import { Duration, Stack, Token } from 'aws-cdk-lib';
import { ArnPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { deliveryRoleName } from '../../src/core/deployed-names.ts';
import type { MemberAccounts } from '../../src/core/members/list.ts';
import { viaService } from '../../src/core/partitions.ts';
import { allow } from '../grants.ts';
import type { Storage } from '../storage.ts';

/** The ARN is fixed, because members' policies name the role before it exists. */
export function deliveryRoleArn(scope: Construct, { network, namedRegion }: Storage): string {
  const { partition, account } = Stack.of(scope);
  return `arn:${partition}:iam::${account}:role/${deliveryRoleName(network, namedRegion)}`;
}

/**
 * The role that members allow into their buckets. Each session is limited to one bucket and prefix of an account on the
 * list, so this policy has all that any delivery or check may do. It may delete only canaries, and the member must
 * refuse that. The list of members is too long for a policy: `docs/decisions/0015-the-list-of-members.md`.
 */
export function deliveryRole(scope: Construct, storage: Storage, accounts: MemberAccounts, assumedBy: Role): Role {
  const { partition } = Stack.of(scope);
  const role = new Role(scope, 'DeliveryRole', {
    roleName: deliveryRoleName(storage.network, storage.namedRegion),
    assumedBy: new ArnPrincipal(assumedBy.roleArn),
    maxSessionDuration: Duration.hours(1),
  });
  const notOurs = exceptOurOwn(scope, accounts);
  const share = (key: string) => `arn:${partition}:s3:::*/ledgerhold/${storage.network}/${key}`;
  storage.grantRead(role, ['chain/*', 'keys/*', 'format.json']);
  allow(role, {
    because: 'It adds files for members. Each member’s own policy allows that, and the members choose the buckets.',
    actions: ['s3:PutObject', 's3:AbortMultipartUpload'],
    resources: [share('*')],
    conditions: notOurs('s3:ResourceAccount'),
  });
  allow(role, {
    because: 'It reads delivered files to prove them again, if the member’s policy allows it.',
    actions: ['s3:GetObject'],
    resources: [share('*')],
    conditions: notOurs('s3:ResourceAccount'),
  });
  allow(role, {
    because: 'A check tries to delete its own canary, because the member must refuse that.',
    actions: ['s3:DeleteObject'],
    resources: [share('*/canary/*')],
    conditions: notOurs('s3:ResourceAccount'),
  });
  allow(role, {
    because: 'S3 encrypts with the key of the member’s bucket, if it has its own, and decrypts parts to join them.',
    actions: ['kms:GenerateDataKey', 'kms:Decrypt'],
    resources: [`arn:${partition}:kms:*:*:key/*`],
    conditions: { StringLike: { 'kms:ViaService': viaService('s3', '*') }, ...notOurs('aws:ResourceAccount') },
  });
  return role;
}

/**
 * Another account must itself allow the role. In our own account nobody else is asked, so this excludes it, unless a
 * member on the list has our account. A stack without an environment does not know its account.
 */
function exceptOurOwn(scope: Construct, accounts: MemberAccounts) {
  const { account } = Stack.of(scope);
  const mayBeListed = Token.isUnresolved(account) || Object.values(accounts).includes(account);
  return (key: string): Record<string, Record<string, string>> =>
    mayBeListed ? {} : { StringNotEquals: { [key]: account } };
}
