import { defineError } from '../../../../core/errors.ts';
import { toInstant } from '../../../../core/names.ts';
import type { Clock, Signer } from '../../../../core/ports.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import type { RestoreEntry } from '../../../../core/restore/restore-log.ts';
import { appendRestoreEntryForPlan, listUsersWithValidApproval } from '../../../../vault/restores.ts';
import { resolveTrustedKeys } from '../../../../vault/trust.ts';
import type { VerifySetOptions } from '../../../../vault/verify/verified-set.ts';
import { assertNoNewerSet, verifyPlannedSet } from '../apply-plan.ts';

/** The config requires more people to approve a restore. */
export const ApprovalMissing = defineError(
  'ApprovalMissing',
  'refused',
  (node: string, requiredPeople: number, approvers: readonly string[]) => [
    `a restore of ${node} needs ${requiredPeople} people, and ${approvers.length === 0 ? 'nobody else' : `only ${approvers.join(', ')}`} has approved this plan`,
    'Have another person review the plan, and run `ledgerhold restore approve PLAN` under their own user name. An approval expires after 24 hours.',
  ],
);

const APPROVAL_HOURS = 24;

interface Person {
  readonly user: string;
  readonly by: string;
}

/** Verifies the plan's set, and records a signed approval of exactly this plan. Rejects like `restorePlannedDatabases`. */
export async function approvePlan(
  plan: RestorePlan,
  { user, by }: Person,
  options: VerifySetOptions & { readonly clock: Clock; readonly signer: Signer },
): Promise<RestoreEntry> {
  await verifyPlannedSet(plan, options);
  await assertNoNewerSet(plan, options);
  const now = options.clock.now();
  const at = toInstant(now);
  const until = toInstant(new Date(now.getTime() + APPROVAL_HOURS * 3_600_000));
  return appendRestoreEntryForPlan(options.vault, options.signer, plan, { act: 'approved', at, until, user, by });
}

/** Rejects with `ApprovalMissing` if fewer than `requiredPeople` agree. The user who restores is one of them. */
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
  const others = approvers.filter((each) => each !== user);
  if (others.length < requiredPeople - 1) throw new ApprovalMissing(plan.node, requiredPeople, others);
}
