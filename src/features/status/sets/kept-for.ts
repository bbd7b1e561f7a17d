import { type KeepReason } from '#core/decision/keep-reasons.ts';
import { LedgerholdError } from '#core/errors.ts';
import { getIfChecked } from '#core/restore/faults.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import { type Inventory, withHolds } from '#vault/sets/inventory.ts';
import { readRetentionPolicy } from '../../backup/retention-request.ts';
import { createContext, type VaultContext } from '../../shared/context.ts';
import { previewRetention } from '../plan/node-plan.ts';

/**
 * By id: why each of a node's kept backups is kept. No reason means that the next retention removes it. Without a
 * policy, only the backups on hold are listed. Warns instead of failing, because the list is useful without it.
 */
export async function explainKeptSets(
  ctx: VaultContext,
  inventory: Inventory,
): Promise<ReadonlyMap<string, readonly KeepReason[]>> {
  const { vault, node } = inventory.request;
  if (!inventory.rows.some(({ shouldExist }) => shouldExist)) return new Map();
  const warn = (why: string) => {
    ctx.report({ type: 'warning', message: `cannot tell why the backups of ${node} are kept: ${why}` });
    return new Map();
  };
  try {
    // The config's policy says nothing about another vault.
    const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
    const policy = loaded === undefined ? {} : await readRetentionPolicy(loaded.config, vault, node);
    if (loaded === undefined || keepsAll(policy)) return await explainHolds(inventory);
    const plan = await previewRetention(createContext(ctx, loaded), vault, node, policy);
    if ('refused' in plan) return warn(plan.refused);
    return new Map(plan.sets.map(({ set, keep, reasons }) => [set.stored.id, keep ? reasons : []]));
  } catch (error) {
    if (error instanceof LedgerholdError) return warn(error.message);
    throw error;
  }
}

async function explainHolds(inventory: Inventory) {
  const { rows } = await withHolds(inventory);
  const held = rows.map(
    ({ stored, holds }) =>
      [
        stored.id,
        getIfChecked(holds)?.users.map(({ text }): KeepReason => ({ code: 'on-hold', statement: text })) ?? [],
      ] as const,
  );
  return new Map(held.filter(([, reasons]) => reasons.length > 0));
}
