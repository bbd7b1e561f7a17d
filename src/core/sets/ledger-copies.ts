import { parseReleasedCopyCause } from '../text/released.ts';

/** Where a part of a node that no backup holds, such as its chain, would come from in a restore. */
export interface LedgerCopy {
  /** Its name in the config's `acceptLoss`. */
  readonly part: string;
  /** `missing`: it would be lost with the node. `failing`: the same, but another check raises the alarm. */
  readonly state: 'elsewhere' | 'unconfirmed' | 'missing' | 'failing';
  readonly text: string;
  /** Selects the remedy, if the ledger has several. */
  readonly cause?: string | undefined;
  /** It has each change at this moment, so a restore loses nothing of the ledger. */
  readonly isInStep?: boolean;
  /** Something other than Ledgerhold makes the copy, so the age of a backup says nothing about the loss. */
  readonly isExternal?: true;
  /** The text says why it is listed as "not checked". */
  readonly isUnchecked?: true;
  /** For an `unconfirmed` copy that needs a person. */
  readonly alarm?: 'REPLICATION_UNSAFE';
  /** When the copy was last read, or why it was not. */
  readonly read?: string;
  /** The id of a copy that does not answer. A backup with that id in its facts knows better where the copy is. */
  readonly silent?: string;
}

/** What a ledger says about such a part. */
export interface OutsidePart {
  readonly remedy: string;
  /** Replaces `remedy` for a copy with one of these causes. */
  readonly remedyByCause?: Readonly<Record<string, string>>;
  /** A copy that is as old as the backup is still of use, so an outage counts only once a backup has seen it. */
  readonly mayLag?: true;
}

/** Notes for a receipt, so that the vault answers without the node and the config. */
export const buildCopyNotes = (
  copies: readonly LedgerCopy[],
  accepted: readonly string[] = [],
): Record<string, string> => ({
  ...Object.fromEntries(copies.map(({ part, state, text }) => [`copy.${part}`, `${state}: ${text}`])),
  ...Object.fromEntries(
    copies.flatMap(({ part, cause }) => (cause === undefined ? [] : [[`copyCause.${part}`, cause]])),
  ),
  ...(accepted.length > 0 && { acceptLoss: accepted.join() }),
});

/** Reads those notes from a manifest's facts. A backup of an earlier release has none. */
export function parseCopyNotes(facts: Readonly<Record<string, string>>): { copies: LedgerCopy[]; accepted: string[] } {
  const entries = Object.entries(facts);
  const copies = entries.flatMap(([key, value]) => {
    const [component, part] = key.split('.copy.');
    const [, state, text = ''] = /^(elsewhere|unconfirmed|missing|failing): (.*)$/s.exec(value) ?? [];
    if (part === undefined || state === undefined) return [];
    const isExternal = facts[`${component}.database`] === 'external';
    const cause = facts[`${component}.copyCause.${part}`] ?? parseReleasedCopyCause(text);
    return {
      part,
      state: state as LedgerCopy['state'],
      text,
      ...(cause !== undefined && { cause }),
      ...(isExternal && { isExternal }),
    };
  });
  return { copies, accepted: entries.find(([key]) => key.endsWith('.acceptLoss'))?.[1].split(',') ?? [] };
}

/** For a copy whose source could not be asked. Only an answer shows that a missing copy has been made since. */
export function keepIfMissing(unasked: LedgerCopy, earlier: readonly LedgerCopy[]): LedgerCopy {
  const wasMissing = earlier.some(({ part, state }) => part === unasked.part && state === 'missing');
  if (!wasMissing || unasked.state !== 'unconfirmed') return unasked;

  const { isUnchecked: _, ...copy } = unasked;
  return { ...copy, state: 'missing', text: `${copy.text}; the last check found no copy on another machine` };
}

export const formatCopyRemedy = (part: string, { remedy, remedyByCause }: OutsidePart, cause = ''): string =>
  `${remedyByCause?.[cause] ?? remedy} Or accept the loss: add \`acceptLoss: [${part}]\` to the node in the config.`;

/** What `backup` says about the set that it has just stored. */
export function warnOfMissingCopies(
  node: string,
  facts: Readonly<Record<string, string>>,
  parts: Readonly<Record<string, OutsidePart>>,
): string[] {
  const { copies, accepted } = parseCopyNotes(facts);
  return copies.flatMap(({ part, state, text, cause }) =>
    state === 'missing' && parts[part] && !accepted.includes(part)
      ? `${node}: ${text}. ${formatCopyRemedy(part, parts[part], cause)}`
      : [],
  );
}
