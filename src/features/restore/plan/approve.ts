import * as z from 'zod';
import { createProtocolLookupWithNodeAgeLimit } from '#config/restore/restore-policy.ts';
import { toInstant } from '#core/names.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import { formatStatement } from '#core/restore/takeover.ts';
import { appendRestoreEntryForPlan } from '#vault/records/restores.ts';
import { openSigner, requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import { createFenceStatement } from '../shared/fence-statement.ts';
import { readPlan } from '../shared/plan-file.ts';
import { getSetRecoveryPoint, verifyPlannedSet } from '../shared/planned-set.ts';
import { resolveNamesOfPlan } from './former-names.ts';

export interface ApprovalRequest {
  readonly plan: RestorePlan;
  /** The approver's reason, which is recorded. */
  readonly because?: string | undefined;
}

export const ApprovalJson = z.object({ approval: RestoreEntry });

const APPROVAL_HOURS = 24;

/** Reads a plan file. Rejects with `UsageError` for a chain's plan, which needs no approval. */
export async function readPlanToApprove(ctx: BaseContext, file: string): Promise<RestorePlan> {
  const plan = await readPlan(ctx, file);
  if (plan.format === 'ledgerhold/restore-plan/1') return plan;
  throw new UsageError('the restore of a chain needs no approval', 'It fills a new folder, and replaces nothing.');
}

/** Verifies the plan's set, and records that the actor approves exactly this plan. Rejects like `restorePlannedDatabases`. */
export async function approveRestore(
  base: Context,
  { plan, because }: ApprovalRequest,
): Promise<{ readonly approval: RestoreEntry; readonly recoveryPoint: string }> {
  const ctx = await resolveNamesOfPlan(base, plan);
  const by = formatStatement(createFenceStatement(ctx, { because }));
  const options = {
    vault: await openPlanVault(ctx, plan),
    publicKeys: await ctx.readTrustedKeys(),
    lookupProtocol: createProtocolLookupWithNodeAgeLimit(requireNamedOrOnlyNode(ctx.config, plan.node)),
    signal: ctx.signal,
  };
  const signer = await openSigner(ctx);
  const set = await verifyPlannedSet(plan, options);
  const now = ctx.clock.now();
  const until = toInstant(new Date(now.getTime() + APPROVAL_HOURS * 3_600_000));
  const entry = { act: 'approved', at: toInstant(now), until, user: ctx.actor, by } as const;
  const approval = await appendRestoreEntryForPlan(options.vault, signer, plan, entry);
  return { approval, recoveryPoint: getSetRecoveryPoint(set, plan) };
}
