import { formatAge } from '../../../features/shared/format.ts';
import { formatCreatableLines } from '../../../protocols/canton-users/compare.ts';
import type { RestoreUsersResult } from '../../../protocols/canton-users/restore-users.ts';
import { list } from './steps.ts';

export interface UsersTold extends RestoreUsersResult {
  readonly set: string;
  readonly capturedAt: string;
  readonly ledgerApi: string;
  readonly dryRun: boolean;
}

export function usersText(told: UsersTold, now: Date): string[] {
  const { missing, created, failed, byHand, differs, dryRun } = told;
  const lines = formatCreatableLines(missing);
  return [
    `${told.set}, captured ${formatAge(told.capturedAt, now)}, compared with ${told.ledgerApi}`,
    ...(lines.length + byHand.length === 0 ? ['No user, right, party or identity provider is missing.'] : []),
    ...(dryRun ? shortList('Missing:', lines) : shortList('Created:', created)),
    ...shortList('Failed:', failed),
    ...shortList('Left for you:', byHand),
    ...shortList('There, but not as captured. Nothing of this was changed:', differs),
    ...(dryRun && lines.length > 0 ? ['', 'To create what is missing, run this again without --dry-run.'] : []),
  ];
}

/** A screen cannot hold thousands. */
const SHOWN = 50;

export function shortList(title: string, lines: readonly string[]): string[] {
  const more = lines.length - SHOWN;
  return list(title, more > 0 ? [...lines.slice(0, SHOWN), `and ${more} more: --json has them`] : lines);
}
