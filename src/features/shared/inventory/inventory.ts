import { listSnapshotReferences } from '#core/kinds/rds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { memoize, memoizeFirstCall } from '#io/async/memoize.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { resolveGivenOrOwnKeys } from '#vault/logs/trust.ts';
import { type Inventory, type InventoryRequest, takeInventory } from '#vault/sets/inventory.ts';
import { getReason, type OutsideListings, type PlaceListing } from '#vault/sets/outside.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import { createSnapshotLookup } from '#vault/sets/snapshot-scope.ts';
import type { VaultContext } from '../context.ts';
import { openPhysicalBackupJanitors } from './janitors.ts';

/**
 * Takes a node's inventory with all listings that this machine can make. Without a public key, trusts the vault's own.
 * For the second vault, pass it as `vault`, and the context's as `firstVault`.
 */
export async function takeNodeInventory(
  ctx: VaultContext,
  node: string,
  options: Partial<InventoryRequest> = {},
): Promise<Inventory> {
  const vault = options.vault ?? (await ctx.openVault());
  const trust = options.trust ?? (await resolveGivenOrOwnKeys(vault, await ctx.readTrustedKeys()));
  return takeInventory({ vault, node, trust, now: ctx.clock.now(), ...openListings(ctx, vault, node), ...options });
}

/** Options of `takeNodeInventory` with which data outside the vault is not checked. */
export const VAULT_ONLY: OutsideListings = { listAvailable: undefined, listPlaces: undefined };

/** Each place is listed once, and only if a backup has data there. */
export const openListings = (ctx: VaultContext, vault: Vault, node: string): OutsideListings => ({
  listAvailable: createSnapshotLister(async () => vault),
  listPlaces: memoizeFirstCall(async () => listPlaces(ctx, (await readVaultFormat(vault))?.network, node)),
});

/** Creates a function that asks the account and Region of a backup's RDS snapshots, with this machine's credentials. */
export function createSnapshotLister(openVault: () => Promise<Vault>) {
  const openLookup = memoize(async (place: string) => {
    const [network = '', region = '', account = ''] = place.split(' ');
    const { listAvailableSnapshots } = await import('#aws/snapshots/open.ts');
    return createSnapshotLookup(await openVault(), (servers) =>
      listAvailableSnapshots(network, { region, account }, servers),
    );
  });
  return async (manifest: Manifest): Promise<ReadonlySet<string>> => {
    const [reference] = listSnapshotReferences(manifest);
    if (reference === undefined) return new Set();
    const [, , , region, account] = (await readSnapshotReference(await openVault(), reference.artifact)).arn.split(':');
    const lookUp = await openLookup(`${manifest.network} ${region} ${account}`);
    return lookUp(manifest);
  };
}

/** Lists a node's volume snapshots and pgBackRest backups. A place that fails does not hide what the others have lost. */
export async function listPlaces(
  ctx: VaultContext,
  network: string | undefined,
  node: string,
): Promise<PlaceListing[]> {
  try {
    const config = ctx.findConfig()?.config;
    if (config === undefined || config.network !== network) return ['there is no config of its network'];
    const janitors = await openPhysicalBackupJanitors(ctx, config, node);
    return await Promise.all(janitors.map(({ janitor }) => janitor.list(node).catch(getReason)));
  } catch (error) {
    return [getReason(error)];
  }
}
