import { isChainNode } from '#config/order.ts';
import type { Vault } from '#core/vault.ts';
import { ledgers } from '#protocols/ledgers.ts';
import { resolveChainManifestSelector } from '#vault/chain/chain-set.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import type { BaseContext, VaultContext } from '../../shared/context.ts';
import { loadHooksOfAll } from '../../shared/ledger-table.ts';
import type { DrillRequest } from '../contracts/drill-request.ts';
import type { OwnBackup, OwnPlan, OwnRestore } from '../contracts/ledger.ts';
import type { RunnablePlan } from '../contracts/recovery.ts';

// A chain has its own storage and plans. Its ledger is loaded only once a chain is chosen.

const CHAIN_PROTOCOLS = ledgers.flatMap(({ keeps, name }) => (keeps === 'chain' ? name : []));

export const isOwnPlan = (plan: RunnablePlan): plan is OwnPlan => plan.format === 'ledgerhold/chain-restore-plan/1';

export async function loadOwnRestore(ctx: Pick<BaseContext, 'ledgers'>): Promise<OwnRestore> {
  const [hooks] = await loadHooksOfAll(ctx.ledgers, 'restore', CHAIN_PROTOCOLS);
  if (hooks?.own === undefined) throw new TypeError('no ledger restores a chain');
  return hooks.own;
}

export const listChainNames = async (ctx: VaultContext): Promise<string[]> => [
  ...(ctx.findConfig()?.config.nodes ?? []).filter(isChainNode).map(({ name }) => name),
  ...(ctx.access.vault === undefined ? [] : await listVaultSubfolderNames(await ctx.openVault(), 'chain')),
];

/** Undefined if the choice means a set. */
export async function findOwnBackup(
  ctx: VaultContext,
  vault: Vault,
  { node: named, set: selector }: Pick<DrillRequest, 'node' | 'set'>,
): Promise<OwnBackup | undefined> {
  const set = selector === undefined ? undefined : await resolveChainManifestSelector(vault, selector, named);
  const chains = selector === undefined ? await listVaultSubfolderNames(vault, 'chain') : [];
  const node = set?.node ?? chains.find((each) => each === named);
  return node === undefined ? undefined : (await loadOwnRestore(ctx)).openBackup(vault, node, set);
}
