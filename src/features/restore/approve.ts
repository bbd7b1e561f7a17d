import * as z from 'zod';
import { createProtocolLookupWithNodeAgeLimit } from '../../config/restore-policy.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import { RestoreEntry } from '../../core/restore/restore-log.ts';
import { formatStatement } from '../../core/restore/takeover.ts';
import { openSigner, requireNamedOrOnlyNode } from '../shared/config.ts';
import type { BaseContext, Context } from '../shared/context.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openPlanVault } from '../shared/vaults.ts';
import { approvePlan } from './apply/fence/approval.ts';
import { createFenceStatement } from './fence-statement.ts';
import { readPlan } from './plan-file.ts';

export interface ApprovalRequest {
  readonly plan: RestorePlan;
  /** The approver's reason, which is recorded. */
  readonly because?: string | undefined;
}

export const ApprovalJson = z.object({ approval: RestoreEntry });

/** Reads a plan file. Rejects with `UsageError` for a chain's plan, which needs no approval. */
export async function readPlanToApprove(ctx: BaseContext, file: string): Promise<RestorePlan> {
  const plan = await readPlan(ctx, file);
  if (plan.format !== 'ledgerhold/chain-restore-plan/1') return plan;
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
