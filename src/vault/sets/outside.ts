import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import { LedgerholdError } from '#core/errors.ts';
import { type BackupData, getKindOfId, listData } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { ComponentName } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getLocation, listWithRetained, type VolumeListing, wasLocationListed } from '#core/sets/volumes.ts';
import { parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import { createUnknownFinding, type Finding } from '#core/verify/proof.ts';
import { sha256 } from '#io/crypto/digest.ts';

/** The volume snapshots or pgBackRest backups of one place, or why it could not be listed. */
export type PlaceListing = VolumeListing | string;

/** Where a node's data outside the vault is looked up. Data without its listing is not checked. */
export interface OutsideListings {
  /** The ids of the available RDS snapshots in the account and Region of a backup. */
  readonly listAvailable?: ((manifest: Manifest) => Promise<ReadonlySet<string>>) | undefined;
  readonly listPlaces?: (() => Promise<readonly PlaceListing[]>) | undefined;
}

/** By `BackupData.id`: a violation for each datum that is gone, and an `unknown` for each that cannot be looked up. */
export async function lookUpOutside(manifest: Manifest, listings: OutsideListings): Promise<Map<string, Finding>> {
  const found = new Map<string, Finding>();
  const references = listData(manifest, 'aws');
  if (references.length > 0) {
    const available = (await listings.listAvailable?.(manifest).catch(getReason)) ?? 'RDS was not asked';
    for (const data of references) {
      const finding = findRdsProblem(manifest, data, available);
      if (finding !== undefined) found.set(data.id, finding);
    }
  }
  if (listData(manifest, 'janitor').length > 0) {
    const places = (await listings.listPlaces?.()) ?? ['its place was not listed'];
    for (const finding of await findPhysicalProblems(manifest, places)) found.set(finding.about, finding);
  }
  return found;
}

/** The name of the RDS snapshot that a reference stands for. It follows from the manifest, so no artifact is read. */
export function getRdsSnapshotId({ network, node, slot, fence }: Manifest, referenceKey: string): string {
  const component = ComponentName.parse(parseComponentFromReferenceKey(referenceKey));
  return buildSnapshotId({ network, node, slot, fence, component }, sha256);
}

function findRdsProblem(manifest: Manifest, { component, key }: BackupData, available: ReadonlySet<string> | string) {
  if (typeof available === 'string') return toUnseenInRds(key, available);
  const id = getRdsSnapshotId(manifest, key);
  return available.has(id) ? undefined : RDS.outside.describeLoss(id, component);
}

export function toUnseenInRds(referenceKey: string, reason: string): Finding {
  const text = `cannot check whether its snapshots in RDS still exist: ${reason}`;
  return createUnknownFinding(RDS.outside.unseenCode, referenceKey, text);
}

/** Checks that a backup's volume snapshots and pgBackRest backups still exist. */
export async function findPhysicalProblems(manifest: Manifest, places: readonly PlaceListing[]): Promise<Finding[]> {
  const addRetained = async (each: PlaceListing): Promise<PlaceListing> =>
    typeof each === 'string' ? each : { ...each, snapshots: await listWithRetained(each, [manifest]) };
  const listings = await Promise.all(places.map((each) => addRetained(each).catch(getReason)));
  return [...Map.groupBy(listData(manifest, 'janitor'), ({ id }) => id)].flatMap(
    ([id, parts]) => findPhysicalProblem(id, parts.map(({ component }) => component).join(' and '), listings) ?? [],
  );
}

function findPhysicalProblem(id: string, names: string, listings: readonly PlaceListing[]): Finding | undefined {
  const { outside } = getKindOfId(id);
  if (outside === undefined) throw new TypeError(`${id} is in the vault`);
  const listing = listings.filter((each) => typeof each !== 'string').find((each) => wasLocationListed(each, id));
  if (listing === undefined) {
    const reason = listings.find((each) => typeof each === 'string') ?? `the config does not name ${getLocation(id)}`;
    const text = `cannot check whether ${id}, which has ${names}, still exists: ${reason}`;
    return createUnknownFinding(outside.unseenCode, id, text);
  }
  const found = listing.snapshots.find((each) => each.id === id);
  return found?.isReady === true ? undefined : outside.describeLoss(id, names, found !== undefined);
}

/** The cause of a listing that has failed. Rethrows a bug. */
export function getReason(error: unknown): string {
  if (error instanceof LedgerholdError) return error.message;
  throw error;
}
