import * as z from 'zod';
import { createProtocolLookupWithNodeAgeLimit } from '../../../config/restore-policy.ts';
import { toInstant } from '../../../core/names.ts';
import type { Clock, Signer } from '../../../core/ports.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { RestoreEntry } from '../../../core/restore/restore-log.ts';
import { formatStatement } from '../../../core/restore/takeover.ts';
import { appendRestoreEntryForPlan } from '../../../vault/restores.ts';
import type { VerifySetOptions } from '../../../vault/verify/verified-set.ts';
import { openSigner, requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import { createFenceStatement } from '../shared/fence-statement.ts';
import { readPlan } from '../shared/plan-file.ts';
import { assertNoNewerSet, verifyPlannedSet } from '../shared/planned-set.ts';

export interface ApprovalRequest {
  readonly plan: RestorePlan;
  /** The approver's reason, which is recorded. */
  readonly because?: string | undefined;
}

export const ApprovalJson = z.object({ approval: RestoreEntry });

/** Reads a plan file. Rejects with `UsageError` for a chain's plan, which needs no approval. */
export async function readPlanToApprove(ctx: BaseContext, file: string): Promise<RestorePlan> {
  const plan = await readPlan(ctx, file);
  if (plan.format === 'ledgerhold/restore-plan/1') return plan;
  throw new UsageError('the restore of a chain needs no approval', 'It fills a new folder, and replaces nothing.');
}

/** Records that the actor approves a plan that somebody else will apply. */
export async function approveRestore(
  ctx: Context,
  { plan, because }: ApprovalRequest,
): Promise<{ readonly approval: RestoreEntry }> {
  const by = formatStatement(createFenceStatement(ctx, { because }));
  const options = {
    vault: await openPlanVault(ctx, plan),
    publicKeys: await ctx.readTrustedKeys(),
    lookupProtocol: createProtocolLookupWithNodeAgeLimit(requireNamedOrOnlyNode(ctx.config, plan.node)),
    clock: ctx.clock,
    signal: ctx.signal,
    signer: await openSigner(ctx),
  };
  return { approval: await approvePlan(plan, { user: ctx.actor, by }, options) };
}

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
