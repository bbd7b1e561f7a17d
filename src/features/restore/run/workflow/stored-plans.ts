import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Sha256 } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { RecoveryOptions, type RunRecord } from '#core/restore/run-record.ts';
import { StoredRestorePlan, toCurrentPlan } from '#core/restore/stored-plan.ts';
import { RecoveryInputInvalid } from '#core/restore/workflow.ts';
import type { Context } from '#features/shared/context.ts';
import { openWritableVault } from '#features/shared/vaults.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { putDocumentIfAbsent } from '#vault/logs/documents.ts';
import { StoredCheckablePlan } from '../../shared/plan-file.ts';
import { type LoadedPlan, listStoredPlans } from '../plans.ts';

/** What a dry run of the workflow has planned. */
const StoredPlan = z.object({
  format: z.literal('ledgerhold/stored-plan/1'),
  /** The node whose log gets the recovery's records. */
  node: z.string(),
  /** Of the node's last recovery record at that time, or 0. */
  turn: z.int(),
  options: RecoveryOptions,
  /** What the dry run was asked for. Earlier releases have not stored it. */
  choice: z.record(z.string(), z.unknown()).optional(),
  /** A node's plan, or a network's and those of its nodes. */
  plans: z.tuple([StoredCheckablePlan], StoredRestorePlan),
});
export type StoredPlan = z.infer<typeof StoredPlan>;

const getKey = (digest: Sha256): string => `plans/${digest}.json`;

export async function storePlan(
  ctx: Context,
  loaded: LoadedPlan,
  { nodes, turn, options }: RunRecord,
  choice: object,
): Promise<void> {
  const stored = {
    format: StoredPlan.shape.format.value,
    node: nodes[0],
    turn,
    options,
    choice,
    plans: listStoredPlans(loaded),
  };
  await putDocumentIfAbsent(await openWritableVault(ctx.config.vault, ctx), getKey(loaded.digest), stored);
}

/** Rejects with `RecoveryInputInvalid` unless the vault has plans with this digest. */
export async function readStoredPlan(ctx: Context, digest: Sha256): Promise<StoredPlan> {
  const bytes = await (await ctx.openVault()).get(getKey(digest));
  const stored = StoredPlan.safeParse(bytes && tryParseJson(Buffer.from(bytes).toString())).data;
  if (stored !== undefined && sha256(toCanonicalBytes(stored.plans)) === digest) return stored;
  throw new RecoveryInputInvalid(`no dry run has stored the plan ${digest}`);
}

/** The plans that a person approves: one for each node. */
export const readStoredNodePlans = async (ctx: Context, digest: Sha256): Promise<RestorePlan[]> =>
  (await readStoredPlan(ctx, digest)).plans
    .filter((plan) => plan.format === 'ledgerhold/restore-plan/1')
    .map(toCurrentPlan);
