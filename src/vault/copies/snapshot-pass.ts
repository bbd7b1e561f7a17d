import { type SnapshotCopier, SnapshotNotCopied, type UncopiedSnapshot } from '#core/copies/copies.ts';
import type { IntermediateCopier } from '#core/copies/intermediate.ts';
import type { Journal } from '#core/ports.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import type { SnapshotNeeds, SnapshotQuotas } from '#core/snapshots/quota.ts';
import { ColdObject, type Vault, type VaultPorts } from '#core/vault.ts';
import { NotADocument, UnknownFormat } from '../logs/documents.ts';
import type { PendingCopy } from './pending-copy.ts';

export interface CopySnapshotsPorts extends VaultPorts {
  readonly second: Vault;
  readonly copier: SnapshotCopier;
  readonly journal: Journal;
  /** Absent without `secondVault.intermediateCopies`. */
  readonly intermediates?: IntermediateCopier | undefined;
  /** How much of the first account's quota the copies must leave free for the next backups. Default: none. */
  readonly reserved?: SnapshotNeeds;
  /** Whether the second vault is in the account and Region of the first. */
  readonly sharesQuota?: boolean;
  /** The second vault's Region. Default: another than the first's. */
  readonly secondRegion?: string;
}

/** One pass over the snapshots that lack a copy. */
export interface SnapshotPass extends CopySnapshotsPorts {
  readonly faults: SnapshotNotCopied[];
}

export type CopyStatus =
  | { readonly is: 'copied' | 'expired' }
  | { readonly is: 'absent' | 'waiting'; readonly wanted: PendingCopy }
  | { readonly is: 'going'; readonly wanted: PendingCopy; readonly lookAgainSeconds: number };

/** For RDS requests that take less than a minute. */
export const SHORT_POLL_SECONDS = 30;

export function reportCopyFault(snapshot: UncopiedSnapshot, pass: SnapshotPass, error: SnapshotNotCopied): void {
  pass.faults.push(error);
  pass.journal.failure('not copied', snapshot, error);
}

/** Collects an error that concerns only this snapshot, and resolves to undefined. */
export async function trySnapshotAction<T>(
  snapshot: UncopiedSnapshot,
  pass: SnapshotPass,
  action: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await action();
  } catch (cause) {
    const isOfDocument = cause instanceof NotADocument || cause instanceof UnknownFormat || cause instanceof ColdObject;
    const error = isOfDocument ? new SnapshotNotCopied(cause.message, cause.remedy, { cause }) : cause;
    if (!(error instanceof SnapshotNotCopied)) throw error;

    reportCopyFault(snapshot, pass, error);
    return undefined;
  }
}

/** For a look-up of the quota without which the copies can continue. Logs a failure, and resolves to undefined. */
export async function tryFetchQuotas(
  fetchQuotas: () => Promise<SnapshotQuotas>,
  { journal }: SnapshotPass,
): Promise<SnapshotQuotas | undefined> {
  try {
    return await fetchQuotas();
  } catch (error) {
    if (!(error instanceof SnapshotsUnavailable)) throw error;

    journal.failure('quota not checked', {}, error);
    return undefined;
  }
}

/** Runs `action`, and stops sharing the source snapshot if the copy fails. */
export async function withUnshareOnFailure<T>(unshare: () => Promise<unknown>, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (error instanceof SnapshotNotCopied) await unshare();
    throw error;
  }
}

/** Undefined if the snapshot is copied directly. */
export async function findIntermediateCopier(
  { reference: { kmsKey } }: PendingCopy,
  { intermediates }: SnapshotPass,
): Promise<IntermediateCopier | undefined> {
  if (intermediates === undefined || kmsKey === null) return undefined;
  return (await intermediates.isNeededFor(kmsKey)) ? intermediates : undefined;
}
