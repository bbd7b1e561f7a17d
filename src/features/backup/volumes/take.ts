import { getErrorMessage } from '../../../core/errors.ts';
import type { PendingSnapshot, VolumeFile, VolumeSnapshotContext } from '../../../core/sets/volumes.ts';
import type { Vault } from '../../../core/vault.ts';
import type { PostgresSource } from '../../../io/postgres/connection.ts';
import { createKubectl } from '../../../io/volumes/kubectl.ts';
import { fetchVolumeClaim } from '../../../io/volumes/snapshot.ts';
import type { ClaimedVolume, ConfiguredEbs, Volume } from '../../../protocols/volumes.ts';
import { readManifestsNewestFirst } from '../../../vault/sets/newest.ts';
import { beginClaim, checkWhole, cutClaims } from '../capture/volumes.ts';

/** Loads the client of EC2 only where a volume is there. */
export const openEbs = async () => (await import('../../../aws/volumes/open.ts')).openEbs();

/** Rejects if no snapshot of the volume can be taken. */
export const lookAtVolume = async (
  volume: Volume,
  { environment, signal }: Pick<VolumeSnapshotContext, 'environment' | 'signal'>,
): Promise<unknown> =>
  'ebs' in volume
    ? (await openEbs()).look(volume)
    : fetchVolumeClaim(volume.claim, createKubectl(volume, environment, signal));

/** Rejects if no snapshot of a database's volume can be taken, or if a server that starts from it would lack something. */
export async function checkVolume(
  component: string,
  source: PostgresSource,
  volume: Volume,
  options: Pick<VolumeSnapshotContext, 'environment' | 'signal'>,
): Promise<void> {
  await lookAtVolume(volume, options);
  await checkWhole(component, source, options);
}

/** Takes a snapshot of each volume, by component. Resolves when the volumes may change again. */
export async function cutVolumes(
  volumes: ReadonlyMap<string, Volume>,
  cutting: VolumeSnapshotContext,
): Promise<ReadonlyMap<string, PendingSnapshot>> {
  const claimed = new Map<string, ClaimedVolume>();
  const onEc2 = new Map<string, ConfiguredEbs>();
  for (const [component, volume] of volumes) {
    if ('ebs' in volume) onEc2.set(component, volume);
    else claimed.set(component, volume);
  }
  return new Map([
    ...(onEc2.size === 0 ? [] : await (await openEbs()).cut(onEc2, cutting)),
    ...(await cutClaims(claimed, cutting)),
  ]);
}

/** Takes a snapshot of a volume, and waits until it is ready. */
export async function takeVolume(
  volume: Volume,
  cutting: VolumeSnapshotContext,
  tell: (line: string) => void,
): Promise<VolumeFile & Pick<PendingSnapshot, 'content'>> {
  const begun =
    'ebs' in volume ? (await cutVolumes(new Map([['', volume]]), cutting)).get('') : await beginClaim(volume, cutting);
  if (begun === undefined) throw new TypeError('one volume has one snapshot');
  return { ...(await begun.waitUntilReady(undefined, tell)), content: begun.content };
}

/**
 * Deletes the snapshots of a run that has failed. Resolves to a line for each that stays. Some errors come after the set was
 * sealed: then all stay.
 */
export async function removeTaken(
  taken: readonly PendingSnapshot[],
  { vault, node, since }: { readonly vault: Vault; readonly node: string; readonly since: Date },
): Promise<string[]> {
  if (taken.length === 0) return [];
  const left: string[] = [];
  const stays = (id: string, error: unknown) =>
    left.push(
      `the volume snapshot ${id} of this run could not be deleted, and \`serve\` tries again after a day: ${getErrorMessage(error)}`,
    );
  try {
    for await (const { value } of readManifestsNewestFirst(vault, node)) {
      if (Date.parse(value.sealedAt) < since.getTime()) break;
      if (taken.some(({ id }) => Object.values(value.facts).includes(id))) return [];
    }
  } catch (error) {
    for (const { id } of taken) stays(id, error);
    return left;
  }
  for (const snapshot of taken) {
    await snapshot.remove().catch((error: unknown) => stays(snapshot.id, error));
  }
  return left;
}
