import { ColdObject } from '#core/vault.ts';
import type { LightningVaultCheck } from '../ports.ts';
import { EntryDamaged, type EntryLink } from './entry.ts';
import { type LogLocation, readVerifiedEntry } from './log.ts';

/** Each check re-reads a share of the older entries, so that this many checks cover them all. */
const CHECKS_PER_FULL_PASS = 30;
/** One damaged entry is enough to ship everything again, so there is no need to list them all. */
const MAX_REPORTED_ENTRIES = 10;

export interface EntriesToCheck extends LogLocation {
  /** The vault's newest entry. Only the entries that are needed to rebuild its database state are checked. */
  readonly newest: EntryLink;
  /** The last check of this vault. */
  readonly before: LightningVaultCheck | undefined;
  readonly now: Date;
  readonly signal: AbortSignal;
  /** Is told of an entry that was not checked, because it is in cold storage. */
  readonly onCold?: (error: ColdObject) => void;
}

/** Reads the entries added since the last check, and some older ones. Rejects if the vault cannot be read. */
export async function verifyDueEntries({
  newest,
  before,
  now,
  signal,
  onCold,
  ...location
}: EntriesToCheck): Promise<LightningVaultCheck> {
  const { base, n: last } = newest.header;
  const { url } = location.vault;
  const known = before !== undefined && before.newest >= base && before.newest <= last ? before : undefined;
  const read = known?.newest ?? base - 1;
  const start = known !== undefined && known.next >= base && known.next <= read ? known.next : base;
  const next = Math.min(read + 1, start + Math.ceil((read + 1 - base) / CHECKS_PER_FULL_PASS));
  const damaged: string[] = [];
  for (const n of [...createRange(start, next), ...createRange(read + 1, last + 1)]) {
    signal.throwIfAborted();
    if (damaged.length < MAX_REPORTED_ENTRIES) damaged.push(...(await findEntryDamage(location, n, onCold)));
  }
  const checkedAt = now.toISOString();
  const damage = damaged.length === 0 ? before?.damage : { entries: damaged, foundAt: checkedAt };
  return { url, checkedAt, newest: last, next, damage };
}

const createRange = (start: number, endExclusive: number): number[] =>
  Array.from({ length: endExclusive - start }, (_, at) => start + at);

async function findEntryDamage(
  location: LogLocation,
  entryNumber: number,
  onCold: EntriesToCheck['onCold'],
): Promise<string[]> {
  try {
    return (await readVerifiedEntry(location, entryNumber)) === undefined ? [`entry ${entryNumber} is missing`] : [];
  } catch (error) {
    if (error instanceof EntryDamaged) return [error.message];
    if (!(error instanceof ColdObject)) throw error;
    onCold?.(error);
    return [];
  }
}
