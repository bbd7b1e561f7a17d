import type { Manifest } from './manifest.ts';
import type { RunIdentity } from './receipts.ts';

/** A snapshot of a volume, or a pgBackRest backup of a server, that we made for an attempt at a slot. */
export interface ManagedVolumeSnapshot {
  readonly kind: 'volume';
  /** The snapshot's namespace and name in Kubernetes, or its Region and id on EC2. */
  readonly id: string;
  /** The kubeconfig context. */
  readonly context?: string | undefined;
  /** Whether a volume can be created from the snapshot. */
  readonly isReady: boolean;
  readonly slot: string;
  readonly fence: number;
}

/** Lists and deletes the snapshots of volumes that a network's runs have taken. `List`: what is found. */
export interface VolumeJanitor<List = VolumeListing> {
  /** Lists a node's snapshots, except those being deleted. Rejects rather than return a partial list. */
  list(node: string): Promise<List>;
  /** Idempotent. `busy`: the snapshot is still in use, and stays until a later run. */
  remove(snapshot: ManagedVolumeSnapshot): Promise<'busy' | undefined>;
}

/** A node's volume snapshots in all locations that the config names. */
export interface VolumeListing {
  readonly snapshots: readonly ManagedVolumeSnapshot[];
  /** The Kubernetes namespaces and AWS Regions that were listed. Whether snapshots exist elsewhere is unknown. */
  readonly places: ReadonlySet<string>;
  /** Looks for a snapshot whose Kubernetes object is gone, by the storage's own id. */
  readonly findRetained?:
    | ((id: string, handle: string) => Promise<Pick<ManagedVolumeSnapshot, 'context'> | undefined>)
    | undefined;
}

/** The listed snapshots, and those of these backups that the storage has kept after their namespace was deleted. */
export async function listWithRetained(
  { snapshots, findRetained }: VolumeListing,
  backups: readonly Pick<Manifest, 'facts' | 'components' | 'slot' | 'fence'>[],
): Promise<ManagedVolumeSnapshot[]> {
  const all = [...snapshots];
  for (const { facts, components, slot, fence } of backups)
    for (const { component } of components) {
      const id = getVolumeSnapshotId({ facts }, component);
      if (id === undefined || facts[`${component}.deletionPolicy`] !== 'Retain') continue;
      if (all.some((each) => each.id === id)) continue;
      const found = await findRetained?.(id, facts[`${component}.snapshotHandle`] ?? '');
      if (found !== undefined) all.push({ kind: 'volume', id, ...found, isReady: true, slot, fence });
    }
  return all;
}

/** The namespace, Region or repository in a `ManagedVolumeSnapshot.id`. */
export const getLocation = (id: string): string => id.split('/')[0] ?? '';

export const wasLocationListed = ({ places }: VolumeListing, id: string): boolean => places.has(getLocation(id));

/** Identifies the attempt for which a snapshot is taken. Retention finds the snapshot by these fields. */
export type VolumeAttempt = RunIdentity;

/** What a set stores for a volume: a small file, and notes for the receipt. The data itself is in the snapshot. */
export interface VolumeFile {
  readonly bytes: Uint8Array;
  readonly notes: Readonly<Record<string, string>>;
}

/** A volume snapshot that was requested, and may not be ready yet. */
export interface PendingSnapshot {
  /** See `ManagedVolumeSnapshot.id`. */
  readonly id: string;
  /** `Artifact.content` of the file. */
  readonly content: string;
  /** Resolves once a volume can be created from the snapshot. `reading`: the positions of the volume's database. */
  waitUntilReady(reading?: object, onProgress?: (line: string) => void): Promise<VolumeFile>;
  /** Deletes the snapshot. Idempotent. Rejects if the deletion fails. */
  remove(): Promise<unknown>;
}

/** What taking a snapshot needs. */
export interface VolumeSnapshotContext {
  readonly attempt: VolumeAttempt;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** Called for each snapshot as soon as it exists, so that all of them can be removed if the run fails. */
  readonly onBegun: (snapshot: PendingSnapshot) => void;
}

/** The receipt note that names a capture's volume snapshot. It is covered by the manifest's signature. */
export const VOLUME_FACT = 'volumeSnapshot';
/** The note that names the volume's claim in Kubernetes. */
export const CLAIM_FACT = 'volumeClaim';

/** The note that says why snapshots could not be set to `deletionPolicy: Retain`. */
export const NOT_RETAINED_FACT = 'notRetained';

export const RETAIN_REMEDY =
  'Allow `list`, `patch` and `delete` for `volumesnapshotcontents`, as the chart’s `rbac.snapshots` does.';

/** Describes the snapshots of a backup that would be deleted with their namespace. */
export function listUnretainedSnapshots(facts: Manifest['facts']): string[] {
  const notes = Object.entries(facts).filter(([key]) => key.endsWith(`.${NOT_RETAINED_FACT}`));
  const reasons = new Set(notes.map(([, reason]) => reason));
  return [...reasons].map((reason) => `deleting the namespace would delete its volume snapshots: ${reason}`);
}

/** Returns the id of a component's volume snapshot, or undefined if it was captured in another way. */
export const getVolumeSnapshotId = ({ facts }: Pick<Manifest, 'facts'>, component: string): string | undefined =>
  facts[`${component}.${VOLUME_FACT}`];
