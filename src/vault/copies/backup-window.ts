import { findBackupWindowEnd } from '#core/copies/backup-window.ts';
import { readOrElse } from '#core/errors.ts';
import { findCopyDeadline, findCopyLag } from './copy-lag.ts';
import type { PendingCopy } from './pending-copy.ts';
import type { SnapshotPass } from './snapshot-pass.ts';

/** A copy must begin this long before it is overdue: the workflow pauses between its runs, and RDS must report progress. */
const MARGIN_MS = 15 * 60_000;

/**
 * Whether a copy within the Region should wait, so that RDS can take its automated backup of `instance`. It does not
 * wait if RDS does not tell the window, or if the node's copy would become overdue.
 */
export async function shouldWaitForBackupWindow(
  { order, missing }: PendingCopy,
  instance: string,
  { copier, vault, second, clock, journal }: SnapshotPass,
): Promise<boolean> {
  if (order.kind !== 'instance') return false;

  const window = await readOrElse(
    async () => copier.backupWindow?.(instance),
    (failure): undefined => {
      journal.note('backup window not checked', { ...missing, why: failure.message });
    },
  );

  const end = window === undefined ? undefined : findBackupWindowEnd(window, clock.now());
  if (end === undefined) return false;

  const deadline = await findCopyDeadline(vault, await findCopyLag(vault, second, missing.node));
  if (end.getTime() + MARGIN_MS > deadline) return false;

  journal.note('copy waits for the backup window', { ...missing, instance, until: end.toISOString() });
  return true;
}
