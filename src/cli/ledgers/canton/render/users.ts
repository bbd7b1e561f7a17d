import { formatBulletSectionIfAny } from '#cli/render/restore/steps.ts';
import { formatTimeAgo } from '#features/shared/format.ts';
import type { RestoredUsers } from '#ledgers/canton/restore/users.ts';
import { formatMissingCreatableResources } from '#protocols/canton/canton-users/compare.ts';

export function formatRestoredUsers(result: RestoredUsers, now: Date): string[] {
  const { missing, created, failed, byHand, differs, dryRun } = result;
  const lines = formatMissingCreatableResources(missing);
  return [
    describeOutcome(result, lines.length),
    `Compared ${result.ledgerApi} with the backup ${result.set}, taken ${formatTimeAgo(result.capturedAt, now)}.`,
    ...(dryRun ? formatTruncatedList('Missing:', lines) : formatTruncatedList('Created:', created)),
    ...formatTruncatedList('Failed:', failed),
    ...formatTruncatedList('To do by hand:', byHand),
    ...formatTruncatedList('These differ from the backup, and were not changed:', differs),
    ...(dryRun && lines.length > 0 ? ['', 'To create what is missing, run this again without --dry-run.'] : []),
  ];
}

function describeOutcome({ created, failed, byHand, dryRun }: RestoredUsers, missing: number): string {
  if (missing + byHand.length === 0) return 'No user, right, party or identity provider is missing.';
  if (dryRun) return `Dry run: ${missing} to create, ${byHand.length} to do by hand. Nothing was changed.`;
  return `Users, rights and parties: ${created.length} created, ${failed.length} failed, ${byHand.length} to do by hand.`;
}

const MAX_LISTED = 50;

function formatTruncatedList(title: string, lines: readonly string[]): string[] {
  const more = lines.length - MAX_LISTED;
  return formatBulletSectionIfAny(
    title,
    more > 0 ? [...lines.slice(0, MAX_LISTED), `and ${more} more: --json has them`] : lines,
  );
}
