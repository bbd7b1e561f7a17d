import { defineError } from '../../../../core/errors.ts';
import { toInstant } from '../../../../core/names.ts';
import type { Clock, Signer } from '../../../../core/ports.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import type { RestoreEntry } from '../../../../core/restore/restore-log.ts';
import { listApprovers, recordRestore } from '../../../../vault/restores.ts';
import { loadTrustedKeys } from '../../../../vault/trust.ts';
import type { VerifySetOptions } from '../../../../vault/verify/verified-set.ts';
import { assertNoNewerSet, verifyPlannedSet } from '../apply-plan.ts';

/** The config requires more people to approve a restore. */
export const ApprovalMissing = defineError(
  'ApprovalMissing',
  'refused',
  (node: string, people: number, approvers: readonly string[]) => [
    `a restore of ${node} needs ${people} people, and ${approvers.length === 0 ? 'nobody else' : `only ${approvers.join(', ')}`} has approved this plan`,
    'Let another person look at the plan, and run `ledgerhold restore approve PLAN` under their own user name. An approval ends after 24 hours.',
  ],
);

const APPROVAL_HOURS = 24;

interface Person {
  readonly user: string;
  readonly by: string;
}

/** Verifies the plan's set, and records a signed approval of exactly this plan. Rejects like `applyPlan`. */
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
  return recordRestore(options.vault, options.signer, plan, { act: 'approved', at, until, user, by });
}

/** Rejects with `ApprovalMissing` if fewer than `people` agree. The user who restores is one of them. */
export async function assertApproved(
  plan: RestorePlan,
  people: number,
  user: string,
  { vault, publicKeys, clock }: Pick<VerifySetOptions, 'vault' | 'publicKeys'> & { readonly clock: Clock },
): Promise<void> {
  if (people < 2) return;
  const approvers = await listApprovers(vault, plan, await loadTrustedKeys(vault, publicKeys), clock.now());
  const others = approvers.filter((each) => each !== user);
  if (others.length < people - 1) throw new ApprovalMissing(plan.node, people, others);
}
