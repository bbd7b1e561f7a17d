import { findMoveReplacingAddress } from '#core/restore/backup-guard.ts';
import { type BackupAttempts, EXTRA_FACT, type NewestBackup } from '#core/sets/extra-backup.ts';
import { listLackingComponents } from '#core/sets/generations.ts';
import { findStandstill } from '#core/sets/ledger-time.ts';
import type { Lease, Manifest } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { isProvisional } from '#core/sets/rollback.ts';
import { isLeaseValid } from '#core/sets/slot.ts';
import { isInFuture } from '#core/time/future.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readIfIntact } from '../logs/documents.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { type LeasePorts, readLease } from '../records/leases.ts';
import { buildBackupGuardFromRestoreLog, readRestoreLog } from './backup-guard.ts';
import { describeMoves, readSourceAddressesFromReceipts } from './config-facts.ts';
import { readManifestsNewestFirst } from './newest.ts';
import { readOpenRollbacks } from './rollbacks.ts';
import { listNewestLeaseKeys } from './slots.ts';

/** The components that a run would capture now, and the addresses of those that can be compared. */
export interface ConfiguredSources {
  readonly components: readonly string[];
  readonly addresses: ReadonlyMap<string, string>;
}

export interface ComparedBackup extends NewestBackup {
  readonly manifest: Manifest;
  /** When its last capture began, in epoch milliseconds. */
  readonly capturedAt: number;
}

/** Compares a backup with the config. Leaves out damaged receipts, which the checks report. */
export async function compareBackup(
  vault: Vault,
  manifest: Manifest,
  { components, addresses }: ConfiguredSources,
): Promise<ComparedBackup> {
  const read = await mapConcurrent(manifest.components, ({ end: { key } }) => readIfIntact(vault, key, EndReceipt));
  const receipts = read.flatMap((each) => each?.value ?? []);
  const added = listLackingComponents(manifest, components);
  const moved = describeMoves(await readSourceAddressesFromReceipts(vault, manifest), addresses);
  return {
    manifest,
    sources: [...added.map((name) => `the new ${name}`), ...moved],
    standstill: receipts
      .filter((each) => findStandstill(each, receipts) !== undefined)
      .map(({ component }) => component),
    capturedAt: Math.max(...receipts.map(({ startedAt }) => Date.parse(startedAt))),
  };
}

/** More than the failures that are allowed, so that they are counted even if each has its own slot. */
const SLOTS_READ = 8;

/** Reads what has been tried for a node since `due`, its latest scheduled time, and what forbids another backup. */
export async function readBackupAttempts(
  { vault, clock, isHolderGone }: LeasePorts,
  node: string,
  { addresses }: ConfiguredSources,
  due: Date,
): Promise<BackupAttempts> {
  const now = clock.now();
  const backups: Manifest[] = [];
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (new Date(value.sealedAt) < due) break;
    backups.push(value);
  }
  const leases = (await readUnsealedLeases(vault, node, now)).filter((lease) => lease.slot !== backups[0]?.slot);
  const isRunning = leases.some(
    (each) => each.state === 'held' && isLeaseValid(each, now) && !isHolderGone(each.holder),
  );
  const failures = leases.filter(({ at }) => new Date(at) >= new Date(backups[0]?.sealedAt ?? due));
  const [last] = failures;
  const count = failures.reduce((sum, { fence }) => sum + fence, 0);
  return {
    isHeld: isRunning || (await mayHideLoss(vault, node, addresses)),
    taken: backups.map(({ facts, sealedAt }) => ({ cause: facts[EXTRA_FACT] ?? '', sealedAt: new Date(sealedAt) })),
    ...(last && { failed: { count, slot: last.slot, at: new Date(last.at), error: last.error?.name } }),
  };
}

/** Newest first. */
async function readUnsealedLeases(vault: Vault, node: string, now: Date): Promise<Lease[]> {
  const keys = await listNewestLeaseKeys(vault, node, now, SLOTS_READ);
  const leases = await mapConcurrent(keys, (key) => readOrAddFinding([], key, () => readLease(vault, key)));
  return leases
    .flatMap((each) => each?.value ?? [])
    .filter(({ state, at }) => state !== 'sealed' && !isInFuture(new Date(at), now));
}

/** Whether the node is being recovered, has gone back, or may be empty. */
export async function mayHideLoss(
  vault: Vault,
  node: string,
  addresses: ConfiguredSources['addresses'],
): Promise<boolean> {
  const log = await readRestoreLog(vault, node);
  const guard = await buildBackupGuardFromRestoreLog(vault, node, log);
  const recovery = log.findLast(({ run }) => run !== undefined)?.run;
  return (
    guard.unfinished !== undefined ||
    recovery?.state === 'running' ||
    recovery?.state === 'stopped' ||
    [...addresses].some(([component, address]) => findMoveReplacingAddress(guard, component, address)) ||
    !(await readOpenRollbacks(vault, node)).every(isProvisional)
  );
}
