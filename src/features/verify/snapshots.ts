import { listSnapshotReferences } from '#core/kinds/rds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Finding } from '#core/verify/proof.ts';
import { readSnapshotCopyRecord } from '#vault/copies/usable-copy.ts';
import { getReason, toUnseenInRds } from '#vault/sets/outside.ts';
import { findMissingRdsSnapshots } from '#vault/sets/status.ts';
import type { VaultContext } from '../shared/context.ts';
import { createSnapshotLister } from '../shared/inventory/inventory.ts';
import { createPhysicalBackupVerifier } from './physical-backups.ts';

/** Creates a function that checks that a set's RDS snapshots and physical backups still exist. It lists them only once. */
export function createSnapshotExistenceVerifier(ctx: VaultContext): (set: Manifest) => Promise<Finding[]> {
  const verifyPhysical = createPhysicalBackupVerifier(ctx);
  // Asks the Region of the snapshots, with this machine's credentials.
  const listAvailable = createSnapshotLister(ctx.openVault);
  const verifyRds = async (set: Manifest): Promise<Finding[]> => {
    const { component = '', artifact: reference } = listSnapshotReferences(set)[0] ?? {};
    if (reference === undefined) return [];
    try {
      const vault = await ctx.openVault();
      // A second vault has its own copies, which its workflow watches.
      if ((await readSnapshotCopyRecord(vault, { value: set }, component)) !== undefined) return [];
      return findMissingRdsSnapshots(set, await listAvailable(set));
    } catch (error) {
      return [toUnseenInRds(reference.key, getReason(error))];
    }
  };
  return async (set) => [...(await verifyRds(set)), ...(await verifyPhysical(set))];
}
