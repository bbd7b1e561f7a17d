import type { Manifest } from './manifest.ts';

/** A snapshot of a volume that we made for an attempt at a slot. */
export interface OwnVolume {
  readonly kind: 'volume';
  /** Its namespace and name in Kubernetes, or its Region and id on EC2. */
  readonly id: string;
  /** Of the kubeconfig. */
  readonly context?: string | undefined;
  /** Whether a volume can be made from it. */
  readonly isReady: boolean;
  readonly slot: string;
  readonly fence: number;
}

/** Lists and deletes the snapshots of volumes that a network's runs have taken. `List`: what is found. */
export interface VolumeJanitor<List = SeenVolumes> {
  /** All of a node, but those that are being deleted. Rejects rather than give a partial list. */
  list(node: string): Promise<List>;
  /** May be repeated. `busy`: something still uses it, so that it stays until a later run. */
  remove(snapshot: OwnVolume): Promise<'busy' | undefined>;
}

/** The snapshots of a node in all places that the config names. */
export interface SeenVolumes {
  readonly snapshots: readonly OwnVolume[];
  /** Namespaces in Kubernetes, and Regions. Of snapshots elsewhere, nobody can say whether they are there. */
  readonly places: ReadonlySet<string>;
}

/** Whether somebody has looked where this snapshot is, by `OwnVolume.id`. */
export const isPlaceSeen = ({ places }: SeenVolumes, id: string): boolean => places.has(id.split('/')[0] ?? '');

/** For which attempt at a slot a snapshot is taken. Retention finds it by this. */
export interface VolumeAttempt {
  readonly network: string;
  readonly node: string;
  readonly slot: string;
  readonly fence: number;
}

/** What a set has of a volume: a small file, and notes for the receipt. The state is in the snapshot. */
export interface VolumeFile {
  readonly bytes: Uint8Array;
  readonly notes: Readonly<Record<string, string>>;
}

/** A snapshot that the storage was asked for. */
export interface BegunSnapshot {
  /** See `OwnVolume.id`. */
  readonly id: string;
  /** `Artifact.content` of the file. */
  readonly content: string;
  /**
   * Resolves when a volume can be made from it. `reading`: the positions of the volume's database. `tell` gets lines about the
   * progress.
   */
  ready(reading?: object, tell?: (line: string) => void): Promise<VolumeFile>;
  /** May be repeated. Rejects if it cannot be deleted. */
  remove(): Promise<unknown>;
}

/** What taking a snapshot needs. */
export interface Cutting {
  readonly attempt: VolumeAttempt;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** Gets each snapshot as soon as it exists. If the run fails, none of them may stay. */
  readonly onBegun: (snapshot: BegunSnapshot) => void;
}

/** The note of a capture that names its snapshot of a volume. The seal signs it. */
export const VOLUME_FACT = 'volumeSnapshot';
/** The note that names the volume's claim in Kubernetes. */
export const CLAIM_FACT = 'volumeClaim';

/** The snapshot from which a component of a set comes back. Undefined if that is no snapshot of a volume. */
export const volumeOf = ({ facts }: Pick<Manifest, 'facts'>, component: string): string | undefined =>
  facts[`${component}.${VOLUME_FACT}`];
