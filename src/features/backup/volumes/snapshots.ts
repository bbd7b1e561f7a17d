import { type CheckFinding, toFailFinding } from '#core/checks/results.ts';
import { getErrorMessage } from '#core/errors.ts';
import type { PendingSnapshot, VolumeFile, VolumeSnapshotContext } from '#core/sets/volumes.ts';
import type { Vault } from '#core/vault.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { isDataOnEbsVolume } from '#io/postgres/sessions/data-device.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { WrongVolume } from '#io/volumes/errors.ts';
import { createKubectl } from '#io/volumes/kubectl.ts';
import { assertClaimCanBeSnapshotted, type InspectedServer } from '#io/volumes/preflight.ts';
import type { ClaimedVolume, ConfiguredEbs, Volume } from '#protocols/schema/volumes.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import {
  inspectPostgresForSnapshot,
  snapshotKubernetesVolumes,
  startKubernetesVolumeSnapshot,
} from '../capture/volumes.ts';

/** Opens the EBS client. The AWS SDK is loaded only when a config has an EBS volume. */
export const openEbs = async () => (await import('#aws/volumes/open.ts')).createEbsSnapshotOperations();

/** Rejects if no snapshot of the volume can be taken. Resolves to what would stand in the way of a restore. */
export async function assertVolumeCanBeSnapshotted(
  volume: Volume,
  { environment, signal }: Pick<VolumeSnapshotContext, 'environment' | 'signal'>,
  server?: InspectedServer,
): Promise<CheckFinding[]> {
  if (!('ebs' in volume))
    return assertClaimCanBeSnapshotted(volume, createKubectl(volume, environment, signal), server);
  return (await openEbs()).look(volume, server?.address);
}

/** Rejects if a database's volume cannot be snapshotted, or if a server started from the snapshot could lose data. */
export async function checkDatabaseVolume(
  component: string,
  source: PostgresSource,
  volume: Volume,
  options: Pick<VolumeSnapshotContext, 'environment' | 'signal'>,
): Promise<InspectedServer & { readonly risks: readonly CheckFinding[] }> {
  const found = await inspectPostgresForSnapshot(component, source, options);
  const server = { ...found, isWalUnchecked: found.isWalUnchecked && volume.hasWal !== true };
  if (!('ebs' in volume)) return { ...server, risks: await assertVolumeCanBeSnapshotted(volume, options, server) };

  await using session = await openSession(parseConnection(source), options);
  const hasData = await isDataOnEbsVolume(session, volume.ebs);
  if (hasData === false)
    throw new WrongVolume(
      `the data folder of ${component} is not on ${volume.ebs}, or is on other disks too`,
      'Set `ebs` to the one volume that `lsblk -o +SERIAL` shows for it on the server, or remove `volume` from the config to get dumps.',
    );

  // The server's own answer counts more than its address.
  const risks = await assertVolumeCanBeSnapshotted(volume, options, hasData ? undefined : server);
  if (hasData || volume.hasWal === true) return { ...server, risks };

  const unconfirmed = toFailFinding(
    'VOLUME_UNCONFIRMED',
    `${component}: this login cannot see whether the database is on ${volume.ebs}, so its backups may have other data`,
    'Check with `lsblk -o +SERIAL` on the server that this volume has the data folder and `pg_wal`. Then add `hasWal: true` to `volume`.',
  );
  return { ...server, isWalUnchecked: false, risks: [unconfirmed, ...risks] };
}

/** Takes a snapshot of each volume, by component. Resolves when the volumes may change again. */
export async function snapshotVolumes(
  volumes: ReadonlyMap<string, Volume>,
  context: VolumeSnapshotContext,
): Promise<ReadonlyMap<string, PendingSnapshot>> {
  const claimed = new Map<string, ClaimedVolume>();
  const onEc2 = new Map<string, ConfiguredEbs>();
  for (const [component, volume] of volumes) {
    if ('ebs' in volume) onEc2.set(component, volume);
    else claimed.set(component, volume);
  }
  return new Map([
    ...(onEc2.size === 0 ? [] : await (await openEbs()).cut(onEc2, context)),
    ...(await snapshotKubernetesVolumes(claimed, context)),
  ]);
}

/** Takes a snapshot of a volume, and waits until it is ready. */
export async function takeVolumeSnapshot(
  volume: Volume,
  context: VolumeSnapshotContext,
  onProgress: (line: string) => void,
): Promise<VolumeFile & Pick<PendingSnapshot, 'content'>> {
  const begun =
    'ebs' in volume
      ? (await snapshotVolumes(new Map([['', volume]]), context)).get('')
      : await startKubernetesVolumeSnapshot(volume, context);
  if (begun === undefined) throw new TypeError('one volume has one snapshot');
  return { ...(await begun.waitUntilReady(undefined, onProgress)), content: begun.content };
}

/**
 * Deletes the volume snapshots of a failed run, and resolves to a warning for each one that remains. Keeps all of them
 * if the run sealed its set before it failed.
 */
export async function removeFailedRunSnapshots(
  taken: readonly PendingSnapshot[],
  { vault, node, since }: { readonly vault: Vault; readonly node: string; readonly since: Date },
): Promise<string[]> {
  if (taken.length === 0) return [];
  const warnings: string[] = [];
  const addNotDeletedWarning = (snapshotId: string, error: unknown) =>
    warnings.push(
      `the volume snapshot ${snapshotId} of this run could not be deleted, and \`serve\` tries again after a day: ${getErrorMessage(error)}`,
    );
  try {
    for await (const { value } of readManifestsNewestFirst(vault, node)) {
      if (Date.parse(value.sealedAt) < since.getTime()) break;
      if (taken.some(({ id }) => Object.values(value.facts).includes(id))) return [];
    }
  } catch (error) {
    for (const { id } of taken) addNotDeletedWarning(id, error);
    return warnings;
  }
  for (const snapshot of taken) {
    await snapshot.remove().catch((error: unknown) => addNotDeletedWarning(snapshot.id, error));
  }
  return warnings;
}
