import { KMSClient } from '@aws-sdk/client-kms';
import type { Clock } from '#core/ports.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { ReadLogWindow } from '#core/restore/points.ts';
import type { SnapshotCopies } from '#core/restore/rds.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import type { Vault } from '#core/vault.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { isAwsManagedKey } from '../kms/key-states.ts';
import { createRdsClient } from './client.ts';
import type { RdsSourceFacts } from './describe.ts';
import { fetchRestoreNeeds } from './groups.ts';
import { readSnapshotInventory } from './inventory.ts';
import { createRestoreWindowReader } from './logs.ts';
import { fetchAccountQuotas } from './quotas.ts';
import { createSnapshotRestorer } from './restores.ts';
import { type OnSnapshotProgress, type ServerOrder, takeRdsSnapshots } from './servers.ts';
import { type RdsSource, requireSourceUsableInTurn, requireUsableSource } from './source.ts';

/** The SDK's default chain supplies credentials, and the Region if absent. */
export const openSnapshotRestorer = (region?: string): SnapshotCopies =>
  createSnapshotRestorer(createRdsClient(region));

/** Fetches a database's point-in-time restore window, with the SDK's default credentials and, if needed, Region. */
export const fetchRdsRestoreWindow: ReadLogWindow = (source) =>
  createRestoreWindowReader(createRdsClient(source.region))(source);

/** Rejects with `SnapshotsUnavailable`. */
export const fetchRdsQuotas = (region: string) => fetchAccountQuotas(createRdsClient(region));

/** Loads the large EC2 client only if a security group is not in use. */
export const openRestoreNeeds = fetchRestoreNeeds.bind(undefined, async (region, id) =>
  (await import('./security-group.ts')).describeSecurityGroup(region, id),
);

/** Runs the same source checks as starting a snapshot, but takes none. Rejects like `requireSourceUsableInTurn`. */
export function createRdsSourceValidator(
  region?: string,
): (source: RdsSource, checksKey: boolean) => Promise<RdsSourceFacts & { readonly hasDefaultKey?: boolean }> {
  const rds = createRdsClient(region);
  const kms = createAwsClient(KMSClient, buildClientOptions(region));

  return async ({ kind, id }, checksKey) => {
    const found = await requireSourceUsableInTurn(kind, id, { rds });
    if (!checksKey || found.kmsKey === undefined) return found;

    return { ...found, hasDefaultKey: await isAwsManagedKey(kms, found.kmsKey) };
  };
}

/** Takes RDS snapshots that this process itself waits for. The SDK's default chain supplies credentials and Region. */
export function createRdsSnapshotCapturer(vault: Vault, clock: Clock) {
  const deps = { rds: createRdsClient(), vault, clock };
  return {
    /** Checks that a snapshot of the database is possible now, but takes none. Rejects like `requireUsableSource`. */
    check: async ({ kind, id }: RdsSource): Promise<void> => void (await requireUsableSource(kind, id, deps)),
    capture: (orders: readonly ServerOrder[], onProgress: OnSnapshotProgress) =>
      takeRdsSnapshots(orders, deps, onProgress),
  };
}

/**
 * Lists the ids of a network's complete snapshots. Rejects with `SnapshotsUnavailable`, also if the credentials may be of
 * another account, in which every snapshot would seem to be gone.
 */
export async function listAvailableSnapshots(
  network: string,
  { region, account }: RdsLocation,
  servers?: readonly RdsSource[],
): Promise<ReadonlySet<string>> {
  const { available } = await readSnapshotInventory(createRdsClient(region), network, servers);
  // A filtered listing proves no loss, so its account does not matter.
  if (servers !== undefined) return available;

  if (available.size > 0 || (await (await import('../account/retained.ts')).tryFetchCallerAccount(region)) === account)
    return available;
  throw new SnapshotsUnavailable(`the credentials are not of account ${account}`, 'Use credentials of that account.');
}
