import type { SetNode } from '#config/nodes.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { isPinningReason } from '#core/decision/rules/needed.ts';
import { getPruningWindows } from '#core/retention/node-settings.ts';
import { countYearlyGrowthFromPin } from '#core/retention/retention-estimate.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { Vault } from '#core/vault.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { getMaxGapHours } from '#vault/retention/gather.ts';
import { readHoldStatements } from '#vault/sets/hold-statements.ts';
import { readKeptSetsNewestFirst } from '#vault/sets/kept.ts';
import { listReleasedSlots } from '#vault/sets/user-holds.ts';
import type { Context } from '../shared/context.ts';
import { getMaxRestorableAgeHours } from '../shared/inventory/node-snapshots.ts';
import { getNodeRetention } from './snapshot-budget.ts';
import { listSnapshotSources } from './snapshot-sources.ts';

/** The warning for a node whose oldest pin makes the vault grow, because the gap rule keeps later backups too. */
export async function describePinGrowth(ctx: Context, vault: Vault, node: SetNode) {
  const keep = getNodeRetention(ctx.config, node);
  if (keepsAll(keep)) return undefined;
  const kept = await Array.fromAsync(readKeptSetsNewestFirst(vault, node.name));
  const pins = kept.filter(({ manifest }) => isPinningReason(manifest.value.reason));
  if (pins.length === 0) return undefined;
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const released = listReleasedSlots(await readHoldStatements(vault, node.name, trust));
  const oldest = pins.findLast(({ manifest }) => !released.has(manifest.value.slot));
  const limits = { node: node.name, maxGapHours: getMaxRestorableAgeHours, pruningWindows: getPruningWindows([node]) };
  const maxGapHours = getMaxGapHours(limits, kept[0]?.manifest.value);
  const growth = countYearlyGrowthFromPin({ everySeconds: getIntervalSeconds(node), keep, maxGapHours });
  if (oldest === undefined || maxGapHours === undefined || growth === 0) return undefined;

  const interval = formatSeconds(maxGapHours * 3600);
  const quota = listSnapshotSources(node).length > 0 ? ', until their snapshots fill the quota' : '';
  return {
    text: `${oldest.id} is pinned (${oldest.manifest.value.reason}), so retention also keeps a backup at least every ${interval} from then on. That adds ${formatCount(growth, 'backup')} each year${quota}`,
    remedy: `When you no longer need it, run \`ledgerhold hold --release ${oldest.id}\`. To keep only this backup, put it on hold after that.`,
  };
}
