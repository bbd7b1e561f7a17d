import { isSetNode } from '../../config/order.ts';
import { getPruningWindows } from '../../config/restore-policy.ts';
import type { HistoryFacts } from '../../core/history/stretches.ts';
import { readHistoryFacts } from '../../vault/sets/history.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '../../vault/trust.ts';
import type { VaultContext } from './context.ts';

/** Like `readHistoryFacts`, with what the config says about the node. Without a public key, uses the vault's own. */
export async function readNodeHistoryFacts(
  ctx: VaultContext,
  name: string,
  damaged: ReadonlySet<number> = new Set(),
): Promise<HistoryFacts | undefined> {
  const vault = await ctx.openVault();
  const keys = await ctx.readTrustedKeys();
  const trust = await resolveTrustedKeys(vault, keys.length > 0 ? keys : await listKeyFingerprints(vault));
  const period = findHistoryPeriod(ctx, name);
  const pruningWindows = getPruningWindows(findOwnConfig(ctx)?.nodes ?? []);
  return readHistoryFacts({ vault, trust, now: ctx.clock.now(), period, pruningWindows, damaged }, name);
}

/** A vault that is named by its URL may belong to another network than the config. */
const findOwnConfig = (ctx: VaultContext) => (ctx.access.vault === undefined ? ctx.findConfig()?.config : undefined);

/** The node's `retention.history`. */
export function findHistoryPeriod(ctx: VaultContext, name: string): HistoryFacts['period'] {
  const config = findOwnConfig(ctx);
  const node = config?.nodes.filter(isSetNode).find((each) => each.name === name);
  return (node?.retention ?? config?.retention)?.history;
}
