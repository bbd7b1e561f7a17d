import type { RestoredUsers } from '../../../features/restore/users.ts';
import { formatAge } from '../../../features/shared/format.ts';
import { formatCreatableLines } from '../../../protocols/canton-users/compare.ts';
import { list } from './steps.ts';

export function formatRestoredUsers(result: RestoredUsers, now: Date): string[] {
  const { missing, created, failed, byHand, differs, dryRun } = result;
  const lines = formatCreatableLines(missing);
  return [
    `${result.set}, captured ${formatAge(result.capturedAt, now)}, compared with ${result.ledgerApi}`,
    ...(lines.length + byHand.length === 0 ? ['No user, right, party or identity provider is missing.'] : []),
    ...(dryRun ? formatShortList('Missing:', lines) : formatShortList('Created:', created)),
    ...formatShortList('Failed:', failed),
    ...formatShortList('Left for you:', byHand),
    ...formatShortList('There, but not as captured. Nothing of this was changed:', differs),
    ...(dryRun && lines.length > 0 ? ['', 'To create what is missing, run this again without --dry-run.'] : []),
  ];
}

const MAX_LISTED = 50;

function formatShortList(title: string, lines: readonly string[]): string[] {
  const more = lines.length - MAX_LISTED;
  return list(title, more > 0 ? [...lines.slice(0, MAX_LISTED), `and ${more} more: --json has them`] : lines);
}
