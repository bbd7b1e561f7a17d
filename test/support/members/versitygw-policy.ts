import type { PolicyStatement } from '#core/members/bucket-policy.ts';
import { buildBucketArn, buildMemberBucketPolicy, type MemberAccess } from '#core/members/policy.ts';

/**
 * Translates our policy for a member's bucket to what versitygw supports. Its principals are access keys (here, account
 * numbers), not roles. It lacks `NotAction`, `NotResource`, and the conditions on overwriting and encryption, so those
 * denials are left out: the result allows the same and denies less. The bucket's `owner` must be named too.
 */
export function buildVersitygwPolicy(access: MemberAccess, owner: string): string {
  const { Version, Statement: ours } = buildMemberBucketPolicy(access);
  const everything = [buildBucketArn(access), `${buildBucketArn(access)}/*`];
  const known = ours.filter(isKnown).map(({ Condition: _, ...statement }) => {
    return { ...statement, Principal: { AWS: [access.operatorAccount] } };
  });
  const lost = ours.filter((statement) => statement.Effect === 'Allow' && !isKnown(statement));
  if (lost.length > 0) throw new Error(`no form of ${lost.map(({ Sid }) => Sid).join(', ')} is known to versitygw`);
  const rules = { Effect: 'Allow', Principal: { AWS: [owner] }, Action: 's3:*', Resource: everything };
  return JSON.stringify({ Version, Statement: [rules, ...known] });
}

/** Whether a statement has only actions, resources, and the condition that names our role. */
function isKnown({ Action, Resource, Condition = {} }: PolicyStatement): boolean {
  const role = Object.keys(Condition).join() === 'ArnEquals';
  return role && Object.keys(Condition['ArnEquals'] ?? {}).join() === 'aws:PrincipalArn' && Boolean(Action && Resource);
}
