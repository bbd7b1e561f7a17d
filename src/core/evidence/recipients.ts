import type { Manifest } from '../sets/manifest.ts';

/** The note in an end receipt that names the config's age recipients. A restore test's own is not among them. */
export const buildRecipientsNote = (recipients: readonly string[]): Record<string, string> =>
  recipients.length === 0 ? {} : { recipients: [...new Set(recipients)].sort().join(' ') };

/** A backup's recipients, sorted and separated by spaces. Undefined if it has none, or its receipts do not name them. */
export const getRecipients = ({ components, facts }: Pick<Manifest, 'components' | 'facts'>): string | undefined =>
  components.map(({ component }) => facts[`${component}.recipients`]).find(Boolean);
