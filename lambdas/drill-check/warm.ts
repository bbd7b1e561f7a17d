import { hasTimeToRestore, MAX_RESTORE_HOURS } from '#core/drills/copies.ts';
import { CopyBusy, type CopyReader, CopyUnreadable } from '#core/drills/ports.ts';
import type { Clock } from '#core/ports.ts';
import { STORAGE_MARKS } from '#core/restore/lazy-loading.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import type { DrillStepResult } from '../shared/drill-results.ts';

/** Of the 15 minutes of `drill-check`, and of the 8 of `drill-read`. */
const LATEST_END_SECONDS = 12 * 60;
const MAX_CALL_SECONDS = 7 * 60;

interface WarmRequest {
  readonly copies: readonly RdsTarget[];
  readonly requestedAt: Date;
  /** When this call of the function began. */
  readonly calledAt: Date;
}

/**
 * Warms the copies. Rejects with `CopyBusy` while the workflow should call again. The step passes even if the storage
 * stays cold, because that says nothing about the backup.
 */
export async function warmCopies(
  { copies, requestedAt, calledAt }: WarmRequest,
  { reader, clock }: { readonly reader: CopyReader; readonly clock: Clock },
): Promise<DrillStepResult> {
  const usedSeconds = (clock.now().getTime() - calledAt.getTime()) / 1000;
  const seconds = Math.floor(Math.max(0, Math.min(MAX_CALL_SECONDS, LATEST_END_SECONDS - usedSeconds)));
  const results = await Promise.allSettled(copies.map((target) => reader.warm(target, seconds)));
  const stayCold = (text: string): DrillStepResult => ({ outcome: 'passed', text, data: STORAGE_MARKS.cold });

  const failed = results.find((result) => result.status === 'rejected');
  if (failed?.reason instanceof CopyUnreadable) return stayCold(failed.reason.message);
  if (failed !== undefined) throw failed.reason;

  const unfinished = copies.find((_, index) => results[index]?.status !== 'fulfilled' || !results[index].value);
  if (unfinished === undefined)
    return { outcome: 'passed', text: 'all tables and indexes were read', data: STORAGE_MARKS.loaded };
  if (hasTimeToRestore(requestedAt, clock.now())) throw new CopyBusy(unfinished.beside, 'loading its storage');

  return stayCold(`${unfinished.snapshot.component} was not warm after ${MAX_RESTORE_HOURS} hours`);
}
