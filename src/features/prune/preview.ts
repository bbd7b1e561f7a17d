/** What `prune --dry-run` adds to the plan of the first vault: the second vault, and the effect of changed settings. */

import * as z from 'zod';
import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import { describeKeepReason } from '#core/decision/keep-reasons.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { withoutOutageWaits } from '#io/async/outages.ts';
import { withHangingDiskGuard } from '#local/disk/hanging-disk.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import type { RetentionPlan } from '#vault/retention/retain.ts';
import type { Json } from '../shared/json.ts';
import { openVault } from '../shared/vaults.ts';
import { previewRetention } from '../status/plan/node-plan.ts';
import type { PruneContext } from './context.ts';
import { findSecondVaultPolicy, mayDeleteCopies } from './second-vault.ts';

export const KeptBackupsJson = z.array(z.object({ id: z.string(), reasons: z.array(z.string()) }));

export const SettingsChangesJson = z.array(
  z.object({
    /** Names the earlier settings. */
    change: z.string(),
    /** The backups that only those keep. Scheduled retention removes them a week after it has notified. */
    backups: z.array(z.string()),
  }),
);

/** What the second vault's next scheduled retention would remove, once the first vault's has run. */
export const SecondVaultPreviewJson = z.object({
  /** Why it cannot be shown, or why nothing is ever removed there. */
  notShown: z.string().optional(),
  expired: z.array(z.string()),
  kept: KeptBackupsJson,
  bytes: z.number(),
  changes: SettingsChangesJson.optional(),
});
export type SecondVaultPreview = Json<typeof SecondVaultPreviewJson>;

export function summarizePlan({
  sets,
}: Pick<RetentionPlan, 'sets'>): Pick<SecondVaultPreview, 'expired' | 'kept' | 'bytes'> {
  const oldestFirst = sets.toReversed();
  const dropped = oldestFirst.filter(({ keep }) => !keep);
  return {
    expired: dropped.map(({ set }) => set.stored.id),
    kept: oldestFirst
      .filter(({ keep }) => keep)
      .map(({ set, reasons }) => ({ id: set.stored.id, reasons: reasons.map(describeKeepReason) })),
    bytes: dropped.reduce((sum, { set }) => sum + set.bytes, 0),
  };
}

export function summarizeChanges(
  node: string,
  plan: Pick<RetentionPlan, 'changes'>,
): Pick<SecondVaultPreview, 'changes'> {
  const changes = plan.changes
    .filter(({ due }) => due.length > 0)
    .map(({ change, due }) => ({ change, backups: due.map((seq) => formatSetId(node, seq)) }));

  return changes.length === 0 ? {} : { changes };
}

const explainNotShown = (notShown: string): SecondVaultPreview => ({ notShown, expired: [], kept: [], bytes: 0 });

/** Undefined without a second vault. One that cannot be read does not fail the preview of the first. */
export async function previewSecondVault(
  ctx: PruneContext,
  first: Pick<RetentionPlan, 'node' | 'sets'>,
): Promise<SecondVaultPreview | undefined> {
  const { config, vault: firstVault, signal } = ctx;
  const { node } = first;
  const location = config.secondVault;
  if (location === undefined) return undefined;
  if (!mayDeleteCopies(config, location)) return explainNotShown('it has no policy, and keeps every backup');
  if (isSecondVaultCopiedOnAws(config))
    return explainNotShown('its own account applies its policy, and notifies a week before a change deletes anything');

  const preview = async (): Promise<SecondVaultPreview> => {
    const second = await openVault(location, ctx);
    if ((await second.stat(FORMAT_KEY)) === undefined) return explainNotShown(`${second.url} is empty, or not mounted`);

    const keptInFirst = new Set(first.sets.flatMap(({ set, keep }) => (keep ? set.seq : [])));
    const keep = findSecondVaultPolicy(config, location, node);
    const plan = await previewRetention(ctx, second, node, keep, { firstVault, keptInFirst });
    return 'refused' in plan
      ? explainNotShown(plan.refused)
      : { ...summarizePlan(plan), ...summarizeChanges(node, plan) };
  };

  try {
    const { folder } = location;
    return await (folder === undefined
      ? withoutOutageWaits(preview)
      : withHangingDiskGuard(ctx.path(folder), signal, preview));
  } catch (error) {
    if (signal.aborted || !(error instanceof LedgerholdError)) throw error;
    return explainNotShown(error.message);
  }
}
