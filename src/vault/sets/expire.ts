import { toInstant } from '#core/names.ts';
import { classifyLeftoverRuns, type Leftover, type RunFolder } from '#core/sets/leftovers.ts';
import { Tombstone } from '#core/sets/manifest.ts';
import type { ManagedVolumeSnapshot, VolumeJanitor } from '#core/sets/volumes.ts';
import type { ManagedSnapshot, SnapshotJanitor, SnapshotRemoval } from '#core/snapshots/janitor.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type HeldAttempts, removeObject } from '../files/remove.ts';
import { getAttemptPrefix, getTombstoneKey } from '../layout/layout.ts';
import { isKeyOfKind, parseAttempt } from '../layout/parse-key.ts';
import { putSigned } from '../logs/documents.ts';
import type { StoredSet } from '../logs/manifests.ts';
import { type SigningPorts, storeSignerPublicKey } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readLatestLease } from '../records/leases.ts';

export interface ExpirePorts extends SigningPorts {
  readonly janitor: VaultJanitor;
  /** Absent if RDS cannot be reached. Then no set with snapshots is passed in. */
  readonly snapshots?: SnapshotJanitor;
  /** Absent if the node has no snapshots of volumes. */
  readonly volumes?: VolumeJanitor;
  /** Asked before each backup. If true, the config has changed since the plan, and nothing more is deleted. */
  readonly isPlanOutdated?: (() => Promise<boolean>) | undefined;
  /** Called when nothing holds a set any more, before its first file goes. */
  readonly beforeExpiry?: ((seq: number) => Promise<unknown>) | undefined;
}

/** A snapshot in RDS, or of a volume. */
export type ExternalSnapshot = ManagedSnapshot | ManagedVolumeSnapshot;

/** A stored set, with its RDS and volume snapshots keyed by the vault key of the artifact that refers to each. */
export interface SetWithSnapshots {
  readonly stored: StoredSet;
  readonly snapshots: ReadonlyMap<string, ExternalSnapshot>;
}

export interface Expired {
  /** Bytes removed from the vault. */
  readonly bytes: number;
  /** Names of the snapshots that were deleted. */
  readonly snapshots: readonly string[];
  /** Names of snapshots that RDS cannot delete now. The next run deletes them. */
  readonly busy: readonly string[];
}

/**
 * Removes a set's artifacts. The signed tombstone comes first, so that nobody takes the missing files for damage. A
 * snapshot is deleted before its reference, so that no snapshot is forgotten. Manifest and receipts stay. If this is
 * interrupted, a repeated call continues.
 */
export async function expireSet(
  { stored, snapshots }: SetWithSnapshots,
  reasons: readonly string[],
  ports: ExpirePorts,
  held: HeldAttempts = [],
): Promise<Expired> {
  const reason = { code: stored.tombstone === undefined ? 'expired' : 'remains', held } as const;
  const removed = await ensureTombstone(stored, reasons, ports);
  await ports.beforeExpiry?.(stored.manifest.value.seq);
  let bytes = 0;
  const gone: string[] = [];
  const busy: string[] = [];
  const { node, slot, fence } = stored.manifest.value;
  // Whoever may sign a node's manifests could otherwise name the files of any other backup.
  for (const { key, size } of removed.filter((each) => each.key.startsWith(getAttemptPrefix(node, slot, fence)))) {
    const snapshot = snapshots.get(key);
    const removal = snapshot === undefined ? 'gone' : await removeSnapshot(snapshot, ports);
    if (snapshot !== undefined && removal === 'removed') gone.push(snapshot.id);
    if (snapshot !== undefined && (removal === 'busy' || removal === undefined)) busy.push(snapshot.id);
    else if (await removeObject(ports.janitor, key, reason)) bytes += size;
  }
  // Components on one volume share a snapshot.
  return { bytes, snapshots: [...new Set(gone)], busy };
}

/** Deletes a snapshot. Resolves to undefined if there is no port for its kind. */
async function removeSnapshot(
  snapshot: ExternalSnapshot,
  { snapshots, volumes }: Pick<ExpirePorts, 'snapshots' | 'volumes'>,
): Promise<SnapshotRemoval | undefined> {
  if (snapshot.kind !== 'volume') return snapshots?.remove(snapshot);
  return volumes && ((await volumes.remove(snapshot)) ?? 'removed');
}

/** Writes the signed tombstone, unless there is one. Resolves to the artifacts that it lists. */
async function ensureTombstone({ manifest, tombstone }: StoredSet, reasons: readonly string[], ports: ExpirePorts) {
  if (tombstone !== undefined) return tombstone.value.removed;
  const { network, node, seq, components } = manifest.value;
  const removed = components.flatMap(({ artifacts }) => artifacts);
  const document = Tombstone.parse({
    format: 'ledgerhold/tombstone/1',
    network,
    node,
    seq,
    removed,
    reasons,
    manifest: manifest.sha256,
    expiredAt: toInstant(ports.clock.now()),
    signer: await storeSignerPublicKey(ports.vault, ports.signer),
  });
  await putSigned(ports.vault, ports.signer, getTombstoneKey(node, seq), document);
  return removed;
}

export interface AttemptContents extends RunFolder {
  readonly keys: readonly string[];
  readonly snapshots: readonly ExternalSnapshot[];
}

/** Whether a key under `runs/` is that of an artifact. The other objects stay when a backup expires. */
export const isArtifactKey = (key: string): boolean => isKeyOfKind(key, 'artifact');

interface LeftoverSearch {
  readonly now: Date;
  /** The prefixes of the attempts that manifests cite. */
  readonly cited: ReadonlySet<string>;
  /** The keys under `runs/` that may be leftovers. */
  readonly keys: readonly string[];
  readonly snapshots: readonly ExternalSnapshot[];
}

/** Finds files and snapshots of attempts that never became a set, and decides whether they may be deleted. */
export async function findLeftoversOfUnsealedAttempts(
  vault: Vault,
  node: string,
  { now, cited, keys, snapshots }: LeftoverSearch,
): Promise<Leftover<AttemptContents>[]> {
  // A foreign file beside the attempts belongs to none of them.
  const removable = keys.filter((key) => parseAttempt(key) !== undefined && !isKeyOfKind(key, 'receipt'));
  const keysByRun = Map.groupBy(removable, (key) => `${key.split('/', 5).join('/')}/`);
  const snapshotsByRun = Map.groupBy(snapshots, ({ slot, fence }) => getAttemptPrefix(node, slot, fence));
  const uncited = [...new Set([...keysByRun.keys(), ...snapshotsByRun.keys()])].filter((run) => !cited.has(run));
  const runs = await mapConcurrent(uncited, async (prefix): Promise<AttemptContents> => {
    const { slot = '', fence = 0 } = parseAttempt(prefix) ?? {};
    // An unreadable lease counts as none, so the files stay. `verify` reports it.
    const lease = await readOrAddFinding([], prefix, () => readLatestLease(vault, node, slot));
    const own = { keys: keysByRun.get(prefix) ?? [], snapshots: snapshotsByRun.get(prefix) ?? [] };
    return { slot, fence, cited: false, lease: lease?.value, ...own };
  });
  return classifyLeftoverRuns(runs, now);
}

interface Swept {
  /** Number of objects removed from the vault. */
  readonly objects: number;
  /** Names of the snapshots that were deleted. */
  readonly snapshots: readonly string[];
}

/** Deletes the artifacts and snapshots of the unsealed attempts marked `sweep`. All receipts stay. */
export async function sweepLeftovers(
  found: readonly Leftover<AttemptContents>[],
  ports: Pick<ExpirePorts, 'janitor' | 'snapshots' | 'volumes'>,
  held: HeldAttempts,
): Promise<Swept> {
  let objects = 0;
  const gone: string[] = [];
  for (const { run } of found.filter(({ sweep }) => sweep)) {
    for (const each of run.snapshots) if ((await removeSnapshot(each, ports)) === 'removed') gone.push(each.id);
    for (const key of run.keys) if (await removeObject(ports.janitor, key, { code: 'failed-run', held })) objects++;
  }
  return { objects, snapshots: gone };
}
