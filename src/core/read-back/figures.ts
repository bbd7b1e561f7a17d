import type { ReadFigures } from '../checks/findings.ts';
import type { VaultRole } from '../evidence/record.ts';
import { formatCount } from '../text/format-count.ts';
import { formatSeconds } from '../time/format-seconds.ts';
import { isReadable, OVERDUE_DAYS, type ReadRegister, type TrackedBackup } from './register.ts';

export interface VaultReads {
  readonly role: VaultRole;
  readonly backups: readonly TrackedBackup[];
  readonly overdue: readonly TrackedBackup[];
}

export const toOffFigures = (vault: VaultRole): ReadFigures => ({
  vault,
  text: 'turned off, so kept backups stay unread',
  isOff: true,
});

const count = (backups: readonly TrackedBackup[]): number =>
  backups.reduce((sum, { from, to }) => sum + to - from + 1, 0);

export function computeReadFigures(register: ReadRegister, reads: VaultReads, now: Date): ReadFigures {
  const { role, backups, overdue } = reads;
  const readable = backups.filter(isReadable);
  const oldestMs = readable.reduce((oldest, { readMs = Infinity }) => Math.min(oldest, readMs), Infinity);
  const days = register[role]?.expired ?? [];
  const expired = days.reduce((sum, { total }) => sum + total, 0);

  const figures: Omit<ReadFigures, 'text'> = {
    vault: role,
    unread: count(readable.filter(({ readMs }) => readMs === undefined)),
    overdue: count(overdue),
    snapshots: count(backups.filter(({ storage }) => storage === 'snapshot')),
    cold: count(backups.filter(({ storage }) => storage === 'cold')),
  };
  if (oldestMs < Infinity) figures.oldestReadSeconds = Math.max(0, Math.round((now.getTime() - oldestMs) / 1000));
  if (expired > 0) figures.expiredUnreadShare = days.reduce((sum, { unread }) => sum + unread, 0) / expired;

  return { ...figures, text: describeFigures(figures, register.kind === 'chain' ? 'block' : 'backup') };
}

function describeFigures(figures: Omit<ReadFigures, 'text'>, noun: string): string {
  const { oldestReadSeconds, expiredUnreadShare, unread = 0, overdue = 0, snapshots = 0, cold = 0 } = figures;
  const parts: string[] = [];

  if (oldestReadSeconds !== undefined) parts.push(`oldest read ${formatSeconds(oldestReadSeconds)} ago`);
  if (unread > 0) parts.push(`${formatCount(unread, noun)} not read yet`);
  if (overdue > 0) parts.push(`${formatCount(overdue, noun)} overdue`);
  if (snapshots > 0) parts.push(`${formatCount(snapshots, noun)} unread in snapshots`);
  if (cold > 0) parts.push(`${formatCount(cold, noun)} unread in cold storage`);
  if (expiredUnreadShare !== undefined)
    parts.push(`${Math.round(100 * expiredUnreadShare)} % of backups expire unread`);

  return parts.join('; ') || 'nothing to read';
}

export function describeOverdue(node: string, { kind }: ReadRegister, { role, overdue }: VaultReads): string {
  const names = overdue.slice(0, 3).map(({ from, to }) => (kind === 'chain' ? `${from} to ${to}` : `${node}/${from}`));
  const more = overdue.length > names.length ? ', …' : '';
  const noun = kind === 'chain' ? 'block' : 'backup';
  const subject = formatCount(count(overdue), `${noun} has`, `${noun}s have`);

  return `${subject} not been read back from the ${role} vault for more than ${OVERDUE_DAYS} days (${names.join(', ')}${more})`;
}
