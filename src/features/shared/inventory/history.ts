import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { readOrElse } from '#core/errors.ts';
import type { History } from '#core/history/stretches.ts';
import { getPruningWindows } from '#core/retention/node-settings.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { createHistoryReader, type HistoryTerms, hasHistory } from '#vault/history/read.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import type { InventoryRequest } from '#vault/sets/inventory.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { VaultContext } from '../context.ts';
import { findValidConfig, openVault } from '../vaults.ts';
import { takeNodeInventory } from './inventory.ts';

/**
 * A node's history in the context's vault, by its inventory and the config. Undefined for a node without a participant
 * or sequencer.
 */
export async function readNodeHistory(
  ctx: VaultContext,
  name: string,
  options: Pick<InventoryRequest, 'fileResults' | 'listAvailable'> = {},
): Promise<History | undefined> {
  const vault = await ctx.openVault();
  if (!hasHistory(await findNewestManifest(vault, name))) return undefined;
  const { config, firstVault } = await identifyVault(ctx, vault);
  const ofSecond = firstVault && config?.secondVault?.retention?.history;
  const period = ofSecond ?? getHistoryPeriod(config, name);
  const pruningWindows = getPruningWindows(config?.nodes ?? []);
  const role = firstVault === undefined ? 'first' : 'second';
  const fileResults = options.fileResults?.map((result) => ({ ...result, vault: role }) as const);
  const take = (node: string) =>
    takeNodeInventory(ctx, node, { ...options, firstVault, fileResults: node === name ? fileResults : undefined });
  return createHistoryReader(vault, take)(await take(name), { period, pruningWindows });
}

/** A vault that is named by its URL may be the config's first, its second, or that of another network. */
export async function identifyVault(ctx: VaultContext, vault: Vault): Promise<{ config?: Config; firstVault?: Vault }> {
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : findValidConfig(ctx);
  if (loaded === undefined) return {};
  const { config } = loaded;
  if (ctx.access.vault === undefined) return { config };
  const first = await openVault(config.vault, loaded);
  if (isSameVault(vault, first)) return { config };
  if (!config.secondVault || !isSameVault(vault, await openVault(config.secondVault, loaded))) return {};
  // Without the first vault, there is no evidence: it is not copied.
  const format = await readOrElse(
    async () => readVaultFormat(first),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the second vault must be usable while the first fails
    () => undefined,
  );
  return { config, firstVault: format === undefined ? vault : first };
}

function getHistoryPeriod(config: Config | undefined, name: string): HistoryTerms['period'] {
  const node = config?.nodes.filter(isSetNode).find((each) => each.name === name);
  return (node?.retention ?? config?.retention)?.history;
}

/** The node's `retention.history`, unless the vault is named by its URL. */
export const findHistoryPeriod = (ctx: VaultContext, name: string): HistoryTerms['period'] =>
  ctx.access.vault === undefined ? getHistoryPeriod(ctx.findConfig()?.config, name) : undefined;
