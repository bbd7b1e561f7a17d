import { BACKUP_UNREADABLE, type Evidence, type TaskFailure } from '#core/evidence/record.ts';
import { countWaitingDays } from '#core/read-back/register.ts';
import { DAY_MS } from '#core/time/day.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { isServerOutage, listErrorCodes } from '#io/async/outages.ts';
import type { Pass } from './pass.ts';

const isRefusal = (error: unknown): boolean =>
  !isServerOutage(error) && listErrorCodes(error).some((code) => /^(4\d\d|501|EACCES|EPERM)$/.test(code));

/**
 * Finds a backup in the first vault that was never read, and that waiting will not make readable: the store refuses its
 * files, or no read at all has succeeded for a day.
 */
export function findUnreadableBackup(
  { node, request, failed, finished }: Pass,
  evidence: Evidence,
  now: Date,
): Pick<TaskFailure, 'name' | 'message' | 'remedy'> | undefined {
  const hasReadRecently =
    [...finished].some(({ role }) => role === 'first') ||
    evidence.read.first.some(({ at }) => now.getTime() - Date.parse(at) < DAY_MS);

  const found = failed.find(({ role, backup, error }) => {
    if (role !== 'first' || backup.readMs !== undefined || !(error instanceof VaultUnavailable)) return false;
    return isRefusal(error) || (!hasReadRecently && countWaitingDays(backup, now) >= 1);
  });
  if (found === undefined) return undefined;

  const { from, to } = found.backup;
  const subject = request.kind === 'chain' ? `blocks ${from} to ${to} of ${node} have` : `${node}/${from} has`;
  const message = `${subject} never been read, and cannot be read now: ${found.error.message}`;
  return { name: BACKUP_UNREADABLE, message, remedy: found.error.remedy };
}
