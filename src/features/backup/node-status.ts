import type { RestoreEntry } from '#core/restore/restore-log.ts';
import type { Takeover } from '#core/restore/takeover.ts';
import { isAbsentIdentitiesArtifact } from '#core/sets/absent-identities.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import type { Lease } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import { isInFuture } from '#core/time/future.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { isHolderProcessCertainlyDead } from '#local/holder.ts';
import { getDrillKey, getDrillsPrefix, getManifestKey, getTakeoversPrefix } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { findSlotManifest, HISTORY, SETS } from '#vault/logs/manifest-log.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { findNewestNumber } from '#vault/logs/numbered.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { readLease } from '#vault/records/leases.ts';
import { findNewestRestoreDamage, findNewestRestoreOrUndo } from '#vault/records/restores.ts';
import { readNewestTakeover } from '#vault/records/takeovers.ts';
import { listKeptSeqs } from '#vault/sets/kept.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { listNewestLeaseKeys } from '#vault/sets/slots.ts';

/** The state of a node's backup, read from the vault. */
export interface NodeBackupStatus {
  readonly node: string;
  /** The newest set that can be read. */
  readonly last: StoredManifest | undefined;
  /** When the newest capture of each component started. Later changes are in no set. */
  readonly capturedAt: Readonly<Record<string, string>>;
  /** The earliest of those times. */
  readonly recoveryPoint: string | undefined;
  readonly kept: number;
  readonly running: readonly Lease[];
  /** The newest attempt, if it failed after the newest set. */
  readonly failed: Lease | undefined;
  /** The newest attempt that failed after the newest set, even if a later attempt is running. */
  readonly lastFailure: Lease | undefined;
  /** The newest drill that passed or failed. If there is none, the newest inconclusive one. */
  readonly drill: DrillRecord | undefined;
  /** The newest inconclusive drill after `drill`. */
  readonly laterDrill: DrillRecord | undefined;
  /** The last transfer of the node's keys to another running node; undefined if there was none. */
  readonly takeover: Takeover | undefined;
  /** The newest restore or undo of the node's databases; undefined if there was none. */
  readonly restored: RestoreEntry | undefined;
  /** Documents that could not be read. */
  readonly damaged: readonly Finding[];
}

/** The number of slots whose leases are read: `status` needs only the newest attempts. */
const NEWEST_SLOTS = 8;

export async function readNodeBackupStatus(vault: Vault, node: string, now: Date): Promise<NodeBackupStatus> {
  const damaged: Finding[] = [];
  const { value: last } = await readManifestsNewestFirst(vault, node, damaged).next();
  return {
    node,
    last,
    ...(await readRecoveryPoints(vault, last, damaged)),
    kept: (await listKeptSeqs(vault, node, { damaged })).length,
    ...(await readNewestAttempts(vault, node, { now, sealedAt: last?.value.sealedAt }, damaged)),
    ...(await readNewestDrillRecords(vault, node, damaged)),
    takeover: await readOrAddFinding(damaged, getTakeoversPrefix(node), () => readNewestTakeover(vault, node)),
    restored: await readNewestRestore(vault, node, damaged),
    damaged,
  };
}

/** Reads the time from which a set ages, and each of its components. */
async function readRecoveryPoints(
  vault: Vault,
  manifest: StoredManifest | undefined,
  damaged: Finding[],
): Promise<Pick<NodeBackupStatus, 'capturedAt' | 'recoveryPoint'>> {
  if (manifest === undefined) return { capturedAt: {}, recoveryPoint: undefined };

  const { value } = manifest;
  const receipts = new Map<string, EndReceipt>();
  for (const { component, end } of value.components) {
    const receipt = await readOrAddFinding(damaged, end.key, () => readDocument(vault, end.key, EndReceipt));
    // Missing identities have no capture time.
    if (receipt === undefined || receipt.value.artifacts.some(isAbsentIdentitiesArtifact)) continue;
    receipts.set(component, receipt.value);
  }

  const getPoint = (components?: readonly string[]): string =>
    getRecoveryPoint(value, receipts.values(), { components });
  const byComponent = [...receipts.keys()].map((component) => [component, getPoint([component])] as const);
  return { capturedAt: Object.fromEntries(byComponent), recoveryPoint: getPoint() };
}

/** Reads the runs under way, and the failures since the newest backup. Dates in the future hide neither. */
export async function readNewestAttempts(
  vault: Vault,
  node: string,
  { now, sealedAt }: { readonly now: Date; readonly sealedAt: string | undefined },
  damaged: Finding[],
): Promise<Pick<NodeBackupStatus, 'running' | 'failed' | 'lastFailure'>> {
  const leases = await readNewestLeases(vault, node, now, damaged);
  const since = sealedAt === undefined || isInFuture(new Date(sealedAt), now) ? 0 : Date.parse(sealedAt);
  const lastFailure = leases.find(({ state, at }) => state === 'failed' && Date.parse(at) > since);
  return {
    running: leases.filter(({ state, expiresAt }) => state === 'held' && Date.parse(expiresAt) > now.getTime()),
    failed: lastFailure === leases[0] ? lastFailure : undefined,
    lastFailure,
  };
}

/** Reads the last attempt of each of the newest slots, newest first. */
export async function readNewestLeases(vault: Vault, node: string, now: Date, damaged: Finding[]): Promise<Lease[]> {
  const found = await mapConcurrent(await listNewestLeaseKeys(vault, node, now, NEWEST_SLOTS), async (key) => {
    const lease = await readOrAddFinding(damaged, key, () => readLease(vault, key));
    return lease === undefined ? [] : [await correctStaleHeldLease(vault, node, lease.value, damaged)];
  });
  return found
    .flat()
    .filter(({ at }) => !isInFuture(new Date(at), now))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
}

/** The error name for a run whose process was killed. */
export const PROCESS_GONE = 'ProcessGone';

/** Corrects a lease that is still marked as held: its run may have sealed the slot already, or been killed. */
export async function correctStaleHeldLease(
  vault: Vault,
  node: string,
  lease: Lease,
  damaged: Finding[],
): Promise<Lease> {
  const { state, slot, head, holder } = lease;
  if (state !== 'held') return lease;
  const findSealedManifest = async () =>
    (await findSlotManifest(vault, SETS, { node, slot }, head)) ??
    (await findSlotManifest(vault, HISTORY, { node, slot }, head));
  const manifest = await readOrAddFinding(damaged, getManifestKey(node, head + 1), findSealedManifest);
  if (manifest !== undefined) return { ...lease, state: 'sealed' };
  if (!isHolderProcessCertainlyDead(holder)) return lease;
  const message = 'its process was killed; the next run takes over';
  return { ...lease, state: 'failed', error: { name: PROCESS_GONE, message } };
}

const MAX_DRILLS_SEARCHED = 50;

export async function readNewestDrillRecords(
  vault: Vault,
  node: string,
  damaged: Finding[],
): Promise<Pick<NodeBackupStatus, 'drill' | 'laterDrill'>> {
  const newest = await findNewestNumber(vault, { prefix: getDrillsPrefix(node), keyOf: (n) => getDrillKey(node, n) });
  let laterDrill: DrillRecord | undefined;
  for (let n = newest; n > Math.max(0, newest - MAX_DRILLS_SEARCHED); n -= 1) {
    const key = getDrillKey(node, n);
    const drill = (await readOrAddFinding(damaged, key, () => readDocument(vault, key, DrillRecord)))?.value;
    if (drill !== undefined && drill.outcome !== 'unknown') return { drill, laterDrill };
    laterDrill ??= drill;
  }
  return { drill: laterDrill, laterDrill: undefined };
}

async function readNewestRestore(vault: Vault, node: string, damaged: Finding[]) {
  const restore = await findNewestRestoreOrUndo(vault, node);
  damaged.push(...(await findNewestRestoreDamage(vault, node)));
  return restore;
}
