import { findTransition } from '#config/aws/cold-storage.ts';
import type { AnyNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import type { ChainLoad } from '#core/cost/chain-cost.ts';
import { estimateMovedChain, estimateMovedSets, type MovedFiles } from '#core/cost/cold-storage-cost.ts';
import type { NodeLoad } from '#core/cost/cost.ts';

/** What `secondVault.coldStorage` has moved after this many days. `loads` has an entry for each of `nodes`. */
export function listMovedFiles(
  config: Config,
  nodes: readonly { readonly node: AnyNode }[],
  loads: readonly (NodeLoad | ChainLoad)[],
  days: number,
): MovedFiles[] {
  const keep = config.secondVault?.retention ?? {};

  return nodes.flatMap(({ node }, index) => {
    const transition = findTransition(config, node);
    const load = loads[index];
    if (transition === undefined || load === undefined) return [];

    if ('run' in load) return estimateMovedChain(transition, load, days);
    return estimateMovedSets(transition, { keep, everySeconds: load.everySeconds }, load.storedBytes, days);
  });
}
