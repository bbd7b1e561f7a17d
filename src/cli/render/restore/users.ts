import type { RestoredUsers } from '../../../features/restore/users.ts';
import { formatTimeAgo } from '../../../features/shared/format.ts';
import { formatMissingCreatableResources } from '../../../protocols/canton-users/compare.ts';
import { formatBulletSectionIfAny } from './steps.ts';

export function formatRestoredUsers(result: RestoredUsers, now: Date): string[] {
  const { missing, created, failed, byHand, differs, dryRun } = result;
  const lines = formatMissingCreatableResources(missing);
  return [
    `${result.set}, taken ${formatTimeAgo(result.capturedAt, now)}, compared with ${result.ledgerApi}`,
    ...(lines.length + byHand.length === 0 ? ['No user, right, party or identity provider is missing.'] : []),
    ...(dryRun ? formatTruncatedList('Missing:', lines) : formatTruncatedList('Created:', created)),
    ...formatTruncatedList('Failed:', failed),
    ...formatTruncatedList('Left for you:', byHand),
    ...formatTruncatedList('There, but not as in the backup. Nothing of this was changed:', differs),
    ...(dryRun && lines.length > 0 ? ['', 'To create what is missing, run this again without --dry-run.'] : []),
  ];
}

const MAX_LISTED = 50;

function formatTruncatedList(title: string, lines: readonly string[]): string[] {
  const more = lines.length - MAX_LISTED;
  return formatBulletSectionIfAny(
    title,
    more > 0 ? [...lines.slice(0, MAX_LISTED), `and ${more} more: --json has them`] : lines,
  );
}
