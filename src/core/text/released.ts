/**
 * Earlier releases stored some facts only inside a sentence. Those sentences cannot change, so this module may
 * search them. Everything else reads fields.
 */

/** Why a part of a ledger has no copy, from a backup that has noted no cause. */
export function parseReleasedCopyCause(text: string): 'postgres' | 'not-replicated' | 'peers-not-asked' | undefined {
  if (text.includes('its database is on PostgreSQL')) return 'postgres';
  if (/^its database is not replicated(?!, and it has no channel)/.test(text)) return 'not-replicated';
  return text.includes('backups on AWS cannot ask its peers') ? 'peers-not-asked' : undefined;
}

/** The error of a failed step of a restore test. Its record has the name before the message. */
export const parseErrorName = (text: string): string | undefined => /^(\w+):/.exec(text)?.[1];

/** Whether the stored reason of a member's suspension is the default one, which has the operator's login and host. */
export const isDefaultSuspensionReason = (message: string): boolean => /^suspended by \S+@\S+$/.test(message);
