import { toInstant } from '#core/names.ts';
import { buildEncryptionNote } from '#core/rotation/node-keys.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { PendingSnapshot, VolumeSnapshotContext } from '#core/sets/volumes.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { isLogOnDataVolume } from '#io/postgres/sessions/data-device.ts';
import { openSession, queryRequiredValue } from '#io/postgres/sessions/session.ts';
import { extractVersion } from '#io/postgres/tool-folder.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import { VolumeNotWhole } from '#io/volumes/errors.ts';
import { createKubectl } from '#io/volumes/kubectl.ts';
import type { InspectedServer } from '#io/volumes/preflight.ts';
import { beginVolumeSnapshot } from '#io/volumes/snapshot.ts';
import type { ClaimedVolume } from '#protocols/schema/volumes.ts';
import type { CaptureControl } from './captures.ts';
import { type CapturePorts, type StorageOrder, storeCaptureArtifact } from './database-capture.ts';
import type { QuietReading } from './quiesce.ts';

/** The longest time that the writers stay stopped while the storage takes a point-in-time snapshot of a volume. */
const SNAPSHOT_TIMEOUT_SECONDS = 300;

/** Requests a snapshot of a volume in Kubernetes. Rejects with `KubectlFailed`. */
export async function startKubernetesVolumeSnapshot(
  volume: ClaimedVolume,
  { attempt, environment, signal, onBegun }: VolumeSnapshotContext,
): ReturnType<typeof beginVolumeSnapshot> {
  const snapshot = await beginVolumeSnapshot(
    { ...volume, attempt },
    createKubectl(volume, environment, signal),
    signal,
  );
  onBegun(snapshot);
  return snapshot;
}

/**
 * Takes a snapshot of each volume in Kubernetes, by component. Components on the same volume share one. Resolves when the
 * volumes may change again. Rejects with `KubectlFailed` or `VolumeNotCut`.
 */
export async function snapshotKubernetesVolumes(
  volumes: ReadonlyMap<string, ClaimedVolume>,
  snapshotContext: VolumeSnapshotContext,
): Promise<ReadonlyMap<string, PendingSnapshot>> {
  const begun = new Map<string, Awaited<ReturnType<typeof startKubernetesVolumeSnapshot>>>();
  const getClaimKey = ({ context, namespace, claim }: ClaimedVolume) => JSON.stringify([context, namespace, claim]);
  const byComponent = new Map<string, PendingSnapshot>();
  for (const [component, volume] of volumes) {
    const snapshot = begun.get(getClaimKey(volume)) ?? (await startKubernetesVolumeSnapshot(volume, snapshotContext));
    begun.set(getClaimKey(volume), snapshot);
    byComponent.set(component, snapshot);
  }
  for (const snapshot of begun.values()) await snapshot.waitUntilTaken(SNAPSHOT_TIMEOUT_SECONDS);
  return byComponent;
}

/** Waits for a volume's snapshot, then stores the file that restores the volume, with the positions of its database. */
export async function finishVolumeCapture(
  snapshot: PendingSnapshot,
  { at, reading, serverVersion, notes }: QuietReading,
  order: StorageOrder,
  ports: CapturePorts,
  { signal, progress }: CaptureControl,
): Promise<Captured> {
  const file = await snapshot.waitUntilReady(reading, (message) => progress({ bytes: 0, message }));
  const form = { name: '.json', content: snapshot.content, signal };
  return {
    startedAt: at,
    artifacts: [await storeCaptureArtifact(ports, order, toByteStream(file.bytes), form)],
    reading,
    endedAt: toInstant(ports.clock.now()),
    versions: { server: extractVersion(serverVersion) },
    notes: { ...file.notes, ...notes, ...buildEncryptionNote(ports.encryption) },
  };
}

/** Rejects with `VolumeNotWhole` if a server started from a snapshot of its volume could lose data. */
export async function inspectPostgresForSnapshot(
  component: string,
  source: PostgresSource,
  options: ToolOptions & { readonly signal: AbortSignal },
): Promise<InspectedServer> {
  await using session = await openSession(parseConnection(source), options);
  const address = await queryRequiredValue(session, "SELECT coalesce(host(inet_server_addr()), 'socket')");
  if ((await queryRequiredValue(session, "SELECT current_setting('fsync')")) !== 'on') {
    throw new VolumeNotWhole(component, 'its server runs with `fsync` off, so that files may be older than its log');
  }
  if ((await queryRequiredValue(session, "SELECT current_setting('full_page_writes')")) !== 'on') {
    throw new VolumeNotWhole(
      component,
      'its server runs with `full_page_writes` off, so that a page may be half written',
    );
  }
  const elsewhere = "SELECT count(*) FROM pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global')";
  if ((await queryRequiredValue(session, elsewhere)) !== '0') {
    throw new VolumeNotWhole(component, 'its server has tablespaces, which are stored outside its data folder');
  }
  const hasLog = await isLogOnDataVolume(session);
  if (hasLog === false) {
    throw new VolumeNotWhole(component, 'its server has `pg_wal` on another volume than its data folder');
  }
  return { address, isWalUnchecked: hasLog === undefined };
}
