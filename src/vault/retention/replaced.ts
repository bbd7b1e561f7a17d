/** After an edit of its config, a running `serve` deletes only what the replaced settings drop too. */

import { decideBackups, type KeptSet } from '#core/decision/decide.ts';
import type { NodeFacts } from '#core/decision/facts.ts';
import { describeEarlierSettings, type RetentionSettings } from '#core/decision/settings.ts';
import { isDamaged } from '#core/decision/view.ts';
import type { GatheredNode } from './decide.ts';
import type { GatheredSet, RetentionRequest } from './gather.ts';
import { readStandstills } from './receipts.ts';

export interface ReplacedEffect {
  /** Names the replaced settings. */
  readonly change: string;
  /** The backups that they keep, and today's settings drop. */
  readonly kept: readonly number[];
}

interface WithReplaced {
  readonly sets: readonly KeptSet<GatheredSet>[];
  /** For each entry of the request's `replaced`. Empty if today's settings drop nothing. */
  readonly replaced: readonly ReplacedEffect[];
}

/** A backup that waits for its week counts too, so that one notification covers both waits. */
const isDropped = ({ keep, reasons }: KeptSet): boolean =>
  !keep || reasons.some(({ code }) => code === 'earlier-settings');

export async function keepForReplacedSettings(
  request: RetentionRequest,
  gathered: GatheredNode<GatheredSet>,
  sets: readonly KeptSet<GatheredSet>[],
): Promise<WithReplaced> {
  const dropped = new Set(sets.filter(isDropped).map(({ set }) => set.seq));
  if (dropped.size === 0) return { sets, replaced: [] };

  const replaced = await Array.fromAsync(request.replaced ?? [], async (settings): Promise<ReplacedEffect> => {
    const decision = decideBackups(await restateInFull(request, gathered, settings));
    const kept = decision.sets.filter(({ set, keep }) => keep && dropped.has(set.seq)).map(({ set }) => set.seq);
    return { change: describeEarlierSettings(settings, gathered.settings), kept };
  });

  const keepIfWanted = (each: KeptSet<GatheredSet>): KeptSet<GatheredSet> => {
    const effect = replaced.find(({ kept }) => kept.includes(each.set.seq));
    if (each.keep || effect === undefined) return each;

    return { ...each, keep: true, reasons: [{ code: 'replaced-config', change: effect.change }] };
  };
  return { sets: sets.map(keepIfWanted), replaced };
}

/** `restate` leaves out the standstills, which no long rule depends on. */
async function restateInFull(
  { vault, firstVault = vault, maxGapHours, now }: RetentionRequest,
  gathered: GatheredNode<GatheredSet>,
  settings: RetentionSettings,
): Promise<NodeFacts> {
  const facts = await gathered.restate(settings);
  if (settings.maxSetAgeHours === gathered.settings.maxSetAgeHours) return facts;

  const manifests = gathered.facts.backups.filter((backup) => !isDamaged(backup)).map(({ row }) => row.manifest);
  const newest = manifests.at(-1);
  const maxAgeHours = settings.maxSetAgeHours ?? (newest && maxGapHours?.(newest.protocol));
  const standstills = await readStandstills(firstVault, manifests, { policy: settings.policy, maxAgeHours, now });

  return { ...facts, maxAgeHours, standstills };
}
