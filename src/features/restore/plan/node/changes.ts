import { formatSetId } from '../../../../core/names.ts';
import { findChanges, getBackupInventory } from '../../../../core/rotation/inventory.ts';
import type { Manifest } from '../../../../core/sets/manifest.ts';
import type { Vault } from '../../../../core/vault.ts';
import type { RestoredPart } from '../../../../protocols/protocol.ts';
import { findNewestManifest } from '../../../../vault/sets/newest.ts';
import type { VaultContext } from '../../../shared/context.ts';
import type { PreparedNode } from '../../../shared/nodes.ts';
import { queryLiveInventories } from '../inventories.ts';

export interface ChangedPart extends RestoredPart {
  /** Names the private keys that the backup lacks. Undefined if none is known. */
  readonly warning: string | undefined;
}

/**
 * Compares each component of a backup with the node's newer backups, and with its database if that still answers.
 * `prepared` is undefined without a config.
 */
export async function findChangesSinceBackup(
  ctx: VaultContext,
  vault: Vault,
  backup: Manifest,
  prepared: PreparedNode | undefined,
): Promise<ChangedPart[]> {
  const { node, seq, facts } = backup;
  const { inventories } = await queryLiveInventories(ctx, backup, prepared?.databases ?? new Map());
  const newest = (await findNewestManifest(vault, node)) ?? backup;
  return backup.components.map(({ component, role }) => {
    const stored = getBackupInventory(newest.facts, component);
    const changes = findChanges(getBackupInventory(facts, component), stored, inventories.get(component) ?? {});
    const { keys } = changes;
    const remedy = keys.every((key) => stored.keys?.includes(key))
      ? `${formatSetId(node, newest.seq)} has ${keys.length === 1 ? 'it' : 'them'}`
      : `If its databases are intact, run \`ledgerhold backup --node ${node}\` first, and plan again`;
    const warning = `${formatSetId(node, seq)} lacks keys that ${component} has added since: ${keys.join(', ')}. Without an announced encryption key the node never catches up, and with only revoked keys it cannot sign. ${remedy}.`;
    return { component, role, changes, warning: keys.length === 0 ? undefined : warning };
  });
}
