import { countPeople, getPersonName } from '#core/aws/caller.ts';
import { isExecutionArn } from '#core/aws/executions.ts';
import { defineError } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { listUsersWithValidApproval } from '#vault/records/restores.ts';
import type { VerifySetOptions } from '#vault/verify/verified-set.ts';

/** The config requires more people to approve a restore. */
export const ApprovalMissing = defineError(
  'ApprovalMissing',
  'refused',
  (node: string, requiredPeople: number, approvers: readonly string[]) => [
    `a restore of ${node} needs ${requiredPeople} people, and ${approvers.length === 0 ? 'nobody else' : `only ${approvers.join(', ')}`} has approved this plan`,
    'Have another person review the plan, and run `ledgerhold restore approve PLAN` under their own user name, or on AWS as their own IAM user or role session name. A generated session name does not add up with those: set `role_session_name` in the AWS profile. An approval expires after 24 hours.',
  ],
);

/** Rejects with `ApprovalMissing` if fewer than `requiredPeople` agree. The user who restores is one of them, but a workflow is not. */
export async function assertApproved(
  plan: RestorePlan,
  requiredPeople: number,
  user: string,
  { vault, publicKeys, clock }: Pick<VerifySetOptions, 'vault' | 'publicKeys'> & { readonly clock: Clock },
): Promise<void> {
  if (requiredPeople < 2) return;
  const approvers = await listUsersWithValidApproval(
    vault,
    plan,
    await resolveTrustedKeys(vault, publicKeys),
    clock.now(),
  );
  const others = approvers.filter((each) => getPersonName(each) !== getPersonName(user));
  const people = countPeople(isExecutionArn(user) ? approvers : [...approvers, user]);
  if (people < requiredPeople) throw new ApprovalMissing(plan.node, requiredPeople, others);
}
