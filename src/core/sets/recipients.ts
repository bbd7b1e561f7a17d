import type { Manifest } from './manifest.ts';
import { readNotes } from './notes.ts';

/** The note in an end receipt that names the config's age recipients. A restore test's own is not among them. */
export const buildRecipientsNote = (recipients: readonly string[]): Record<string, string> =>
  recipients.length === 0 ? {} : { recipients: [...new Set(recipients)].sort().join(' ') };

/** A backup's recipients, sorted and separated by spaces. Undefined if it has none, or its receipts do not name them. */
export const getRecipients = ({ components, facts }: Pick<Manifest, 'components' | 'facts'>): string | undefined =>
  components.map(({ component }) => readNotes({ facts }, component).recipients).find(Boolean);

/** Whether every key that opens a backup with the `earlier` recipients opens one with these too. */
export const hasAllRecipients = (recipients: string | undefined, earlier: string): boolean =>
  earlier.split(' ').every((each) => recipients?.split(' ').includes(each));

/** The fact with the number of the newest backup that lacks a recipient of the one before. */
export const RECIPIENTS_CHANGED_IN = 'recipients-changed-in';

/** Each manifest repeats the fact, so that the change is known when the backups before it have long expired. */
export function buildRecipientsChangeFact(
  next: Pick<Manifest, 'components' | 'facts'>,
  previous: Manifest | undefined,
): Record<string, string> {
  if (previous === undefined) return {};
  const [before, now] = [previous, next].map(getRecipients);
  const isChanged = before !== undefined && !hasAllRecipients(now, before);
  const changedIn = isChanged ? String(previous.seq + 1) : previous.facts[RECIPIENTS_CHANGED_IN];
  return changedIn === undefined ? {} : { [RECIPIENTS_CHANGED_IN]: changedIn };
}
