import { calendar } from '../../core/calendar.ts';
import { snapshotId } from '../../core/deployed-names.ts';
import { defineError } from '../../core/errors.ts';
import { setId } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import { identitiesOf } from '../../core/sets/absent-identities.ts';
import { type Leftover, SWEEP_GRACE_HOURS } from '../../core/sets/leftovers.ts';
import type { Artifact } from '../../core/sets/receipts.ts';
import { type RetainableSet, type Retained, type RetentionPolicy, retention } from '../../core/sets/retention.ts';
import { isPlaceSeen, type OwnVolume, type SeenVolumes, volumeOf } from '../../core/sets/volumes.ts';
import { isReference, isWhole, type OwnSnapshot } from '../../core/snapshots/janitor.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import { readVaultFormat } from '../format.ts';
import { piecesPrefix } from '../layout.ts';
import type { StoredSet } from '../manifests.ts';
import { proveLog, SIGNER_UNTRUSTED } from '../prove-links.ts';
import { piecesIn } from '../prove-pieces.ts';
import { trustFrom } from '../trust.ts';

import {
  type ExpirePorts,
  type Expiring,
  expireSet,
  type FoundRun,
  findLeftovers,
  type StateElsewhere,
  sweepLeftovers,
} from './expire.ts';
import { holdsOn } from './holds.ts';
import { sweepPieces } from './sweep-pieces.ts';

/** How many sets to keep of each node, from the config. Without any count, all are kept. */
export type KeepCounts = Pick<RetentionPolicy, 'keepLast' | 'daily' | 'weekly'>;

interface RetentionQuestion {
  readonly vault: Vault;
  readonly node: string;
  readonly keep: KeepCounts;
  readonly timeZone: string;
  /** PEM. Only manifests signed by these keys count, so nobody can make us delete sets with a forged manifest. */
  readonly publicKeys: readonly string[];
  readonly now: Date;
  /** The node's snapshots in RDS. Absent if RDS cannot be reached; then sets with snapshots are kept. */
  readonly snapshots?: readonly OwnSnapshot[];
  /** The node's snapshots of volumes. Absent if the config names no such volume; then sets with them are kept. */
  readonly volumes?: SeenVolumes;
  /** The longest gap between kept sets that a protocol allows. Retention makes no gap longer than that. */
  readonly maxGapHours?: (protocol: string) => number | undefined;
}

/** A set that has not expired. */
export interface KeptSet extends RetainableSet, Expiring {
  /** Size of its artifacts when it was sealed. */
  readonly bytes: number;
}

/** What retention would delete, and why. Nothing is deleted yet. */
export interface RetentionPlan {
  readonly node: string;
  /** Newest first. */
  readonly sets: readonly Retained<KeptSet>[];
  /**
   * Sets with missing or incomplete artifacts, or snapshots of volumes (`key` is then `OwnVolume.id`). They stay: a tombstone
   * would hide the damage.
   */
  readonly damaged: readonly { readonly set: KeptSet; readonly key: string }[];
  /** Sets that expired in an interrupted run, and still have artifacts. */
  readonly unfinished: readonly Expiring[];
  readonly leftovers: readonly Leftover<FoundRun>[];
}

/** The node's manifests are damaged, so they cannot decide what to delete. */
export const RetentionRefused = defineError('RetentionRefused', 'violation');

/**
 * Decides for every set of a node whether it is kept. Sets signed by an unknown key are kept, and do not count for the
 * others. Rejects with `RetentionRefused` if the manifests have any other fault.
 */
export async function planRetention(question: RetentionQuestion): Promise<RetentionPlan> {
  const { vault, node, keep, timeZone, now, snapshots = [] } = question;
  const volumes = question.volumes?.snapshots ?? [];
  const { proven, foreign } = await setsBySigner(question);
  const sizes = new Map<string, number>();
  for (const prefix of [`sets/${node}/runs/`, piecesPrefix(node)]) {
    for await (const { key, size } of vault.list(prefix)) sizes.set(key, size);
  }

  const all = proven.map((set) => expiring(set, snapshots, volumes));
  const live = all.filter(({ stored }) => stored.tombstone === undefined).map(keptSet);
  const isWrong = (set: KeptSet, { key, size }: Stored): boolean =>
    sizes.get(key) !== size || (isListed(set.stored, key, question) && !hasWhole(set, key));
  const damaged: { readonly set: KeptSet; readonly key: string }[] = [];
  for (const set of live) {
    const wrong = artifactsOf(set.stored).find((artifact) => isWrong(set, artifact));
    // If the file is whole, its snapshot is not.
    const volume = wrong && sizes.get(wrong.key) === wrong.size ? volumesOf(set.stored).get(wrong.key) : undefined;
    const key = volume ?? wrong?.key ?? (await damagedPiece(vault, set.stored, (piece) => isWrong(set, piece)));
    if (key !== undefined) damaged.push({ set, key });
  }
  const whole = live.filter((set) => !damaged.some((one) => one.set === set));
  const guards = { inUse: await usersOf(question, whole), maxGapHours: maxGapOf(question, whole) };
  const decided = retention(whole, { ...keep, ...calendar(timeZone) }, now, guards);
  const kept = [
    ...damaged.map(({ set, key }) => ({
      set,
      keep: true,
      reasons: [`damaged: ${key}${isReference({ key }) ? ', or its snapshot,' : ''} is missing or incomplete`],
    })),
    // Leave out sets that have expired already.
    ...foreign
      .filter((set) => artifactsOf(set).some(({ key }) => sizes.has(key)))
      .map((set) => ({
        set: keptSet(expiring(set, [], [])),
        keep: true,
        reasons: [`signed by ${set.manifest.value.signer}, an unknown key`],
      })),
  ];
  return {
    node,
    sets: [...decided, ...kept].sort((a, b) => b.set.seq - a.set.seq),
    damaged,
    unfinished: all.filter(
      (set) =>
        set.stored.tombstone !== undefined &&
        (set.snapshots.size > 0 || set.stored.tombstone.value.removed.some(({ key }) => sizes.has(key))),
    ),
    leftovers: await findLeftovers(vault, node, now, [...snapshots, ...volumes]),
  };
}

export interface RetentionResult {
  /** Ids of the sets that expired, oldest first. */
  readonly expired: readonly string[];
  /** Size of the artifacts removed from sets, with the pieces that no other set needs. */
  readonly bytes: number;
  /** Number of removed objects that belonged to no set. */
  readonly swept: number;
  /** Names of the deleted snapshots, of sets and of interrupted runs. */
  readonly snapshots: readonly string[];
  /** Names of snapshots that cannot be deleted now. */
  readonly busy: readonly string[];
}

/** Unfinished writes are kept as long as unfinished attempts. */
const UNFINISHED_WRITE_MS = SWEEP_GRACE_HOURS * 3_600_000;

/**
 * Carries out a plan. May be repeated, and interrupted at any time. Deletes files that need no tombstone first: on a
 * full disk, this makes room for the tombstones.
 */
export async function applyRetention(
  plan: RetentionPlan,
  ports: ExpirePorts,
  signal?: AbortSignal,
): Promise<RetentionResult> {
  const dropped = plan.sets.filter(({ keep }) => !keep).toReversed();
  const work = [
    ...plan.unfinished.map((set) => ({ set, reasons: [] })),
    ...dropped.map(({ set, reasons }) => ({ set, reasons })),
  ];
  const unseen = await ports.janitor.sweepUnfinished(new Date(ports.clock.now().getTime() - UNFINISHED_WRITE_MS));
  const swept = await sweepLeftovers(plan.leftovers, ports);
  let bytes = 0;
  const snapshots: string[] = [];
  const busy: string[] = [];
  const expired: string[] = [];
  for (const { set, reasons } of work) {
    signal?.throwIfAborted();
    if (await isHeldNow(set, ports)) continue;
    const gone = await expireSet(set, reasons, ports);
    if (dropped.some((each) => each.set === set)) expired.push(set.stored.id);
    bytes += gone.bytes;
    snapshots.push(...gone.snapshots);
    busy.push(...gone.busy);
  }
  bytes += await sweepPieces(ports.vault, ports.janitor, plan.node, ports.clock.now());
  return {
    expired,
    bytes,
    busy,
    swept: unseen + swept.objects,
    snapshots: [...snapshots, ...swept.snapshots],
  };
}

/**
 * A drill or a restore may have put a hold on the set since the plan was made. A set with a tombstone is gone already.
 */
async function isHeldNow({ stored }: Expiring, { vault, clock }: ExpirePorts): Promise<boolean> {
  const { node, seq } = stored.manifest.value;
  return stored.tombstone === undefined && (await holdsOn(vault, node, clock.now())).has(seq);
}

/** `foreign` has the sets signed by an unknown key. Rejects with `RetentionRefused` for any other problem. */
async function setsBySigner({ vault, node, publicKeys }: RetentionQuestion) {
  const format = await readVaultFormat(vault);
  const { entries, findings } = await proveLog(vault, node, format?.network, await trustFrom(vault, publicKeys));
  const isForeign = ({ code }: Finding): boolean => code === SIGNER_UNTRUSTED;
  const [doubt] = [...findings, ...entries.flatMap((entry) => entry.findings)].filter((finding) => !isForeign(finding));
  if (doubt !== undefined) {
    const remedy = 'Run `ledgerhold verify --all --quick` and repair what it names. Until then nothing expires.';
    throw new RetentionRefused(`nothing of ${node} expires, because its manifests are in doubt: ${doubt.text}`, remedy);
  }
  const [proven, foreign]: [StoredSet[], StoredSet[]] = [[], []];
  for (const { seq, manifest, tombstone, findings: ofEntry } of entries) {
    if (manifest === undefined) continue;
    (ofEntry.some(isForeign) ? foreign : proven).push({ id: setId(node, seq), manifest, tombstone });
  }
  return { proven, foreign };
}

type Stored = Pick<Artifact, 'key' | 'size'>;

const artifactsOf = ({ manifest }: StoredSet) => manifest.value.components.flatMap(({ artifacts }) => artifacts);

/** The first piece that is wrong, or the list that cannot be read. */
async function damagedPiece(
  vault: Vault,
  stored: StoredSet,
  isWrong: (piece: Stored) => boolean,
): Promise<string | undefined> {
  for (const artifact of artifactsOf(stored)) {
    const found: Finding[] = [];
    const wrong = (await piecesIn(vault, artifact, found)).find(isWrong);
    if (wrong !== undefined || found.length > 0) return (wrong ?? artifact).key;
  }
  return undefined;
}

const hasWhole = ({ snapshots }: Expiring, key: string): boolean => {
  const snapshot = snapshots.get(key);
  return snapshot !== undefined && (snapshot.kind === 'volume' ? snapshot.isReady : isWhole(snapshot));
};

/** By key: the snapshots of volumes that a set refers to. */
const volumesOf = ({ manifest: { value } }: StoredSet): ReadonlyMap<string, string> =>
  new Map(
    value.components.flatMap(({ component, artifacts: [reference] }) => {
      const volume = volumeOf(value, component);
      return volume === undefined || reference === undefined ? [] : [[reference.key, volume]];
    }),
  );

/** Whether this refers to a snapshot that must be in one of the lists. */
const isListed = (stored: StoredSet, key: string, { snapshots, volumes }: RetentionQuestion): boolean => {
  const volume = volumesOf(stored).get(key);
  if (volume !== undefined) return volumes !== undefined && isPlaceSeen(volumes, volume);
  return snapshots !== undefined && isReference({ key });
};

/** Manifest and capture say how the snapshots are named, so no artifact needs to be read. */
function expiring(stored: StoredSet, found: readonly OwnSnapshot[], volumes: readonly OwnVolume[]): Expiring {
  const { network, node, slot, fence, components } = stored.manifest.value;
  const snapshots = new Map<string, StateElsewhere>();
  for (const [key, id] of volumesOf(stored)) {
    const volume = volumes.find((each) => each.id === id && each.slot === slot && each.fence === fence);
    if (volume !== undefined) snapshots.set(key, volume);
  }
  for (const { component, artifacts } of components) {
    const reference = artifacts.find(isReference);
    if (reference === undefined) continue;
    const id = snapshotId({ network, node, slot, fence, component }, sha256);
    const snapshot = found.find((each) => each.id === id && each.slot === slot && each.fence === fence);
    if (snapshot !== undefined) snapshots.set(reference.key, snapshot);
  }
  return { stored, snapshots };
}

/** Why sets must stay: somebody holds them, or their snapshots cannot be deleted from here. */
async function usersOf({ vault, node, now, snapshots, volumes }: RetentionQuestion, sets: readonly KeptSet[]) {
  const users = new Map(await holdsOn(vault, node, now));
  for (const { seq, stored } of sets) {
    if (snapshots === undefined && artifactsOf(stored).some(isReference))
      users.set(seq, 'it has snapshots in RDS, which only retention on AWS can delete');
    const elsewhere = [...volumesOf(stored).values()].find((id) => volumes === undefined || !isPlaceSeen(volumes, id));
    if (elsewhere !== undefined)
      users.set(seq, `it has a snapshot of a volume, ${elsewhere}, and the config does not name this place any more`);
  }
  return users;
}

function maxGapOf({ maxGapHours }: RetentionQuestion, sets: readonly KeptSet[]): number | undefined {
  const newest = sets.at(-1)?.stored.manifest.value.protocol;
  return newest === undefined ? undefined : maxGapHours?.(newest);
}

function keptSet({ stored, snapshots }: Expiring): KeptSet {
  const { seq, sealedAt, reason, verdict } = stored.manifest.value;
  const bytes = artifactsOf(stored).reduce((sum, { size }) => sum + size, 0);
  const identities = identitiesOf(stored.manifest.value)?.state;
  return { seq, sealedAt, reason, verdict: verdict.status, identities, stored, snapshots, bytes };
}
