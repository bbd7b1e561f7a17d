import { isSetNode } from '#config/order.ts';
import type { DatabaseOrFailoverPlan } from '#features/restore/contracts/ledger.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

/** Says why the config's sequencers would not serve the restored node. Empty if the plan takes one of them back too. */
export async function listRefusals(
  source: StepSource,
  node: RecoveredNode,
  plan: DatabaseOrFailoverPlan,
): Promise<string[]> {
  const { findRefusal } = node.protocol;
  if ('moves' in plan || findRefusal === undefined || node.sets.length === 0) return [];
  if (plan.parts.some(({ role, choice }) => role === SEQUENCER && choice.kind !== 'stay')) return [];

  const sequencers = (source.ctx.findConfig()?.config.nodes ?? [])
    .filter(isSetNode)
    .filter(({ components }) => Object.entries(components).some(([name, { role = name }]) => role === SEQUENCER));
  const newest = await mapConcurrent(sequencers, ({ name }) =>
    readUnlessVaultLost(
      () => source.vault,
      () => findNewestManifest(source.vault, name),
    ),
  );

  const sources = newest.filter((each) => each !== undefined);
  return node.sets.flatMap(({ manifest }) => findRefusal(manifest, sources) ?? []).map(({ text }) => `${text}.`);
}
