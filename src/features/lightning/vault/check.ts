import type { VaultCheck } from '../ports.ts';
import { EntryDamaged, type Link } from './entry.ts';
import { type LogPlace, readEntry } from './log.ts';

/** So many checks read every entry again. */
const ROUND = 30;
/** One is enough to ship everything again. */
const MOST_NAMED = 10;

export interface EntriesToCheck extends LogPlace {
  /** The newest entry. Only what leads to its state counts. */
  readonly newest: Link;
  /** The last check of this vault. */
  readonly before: VaultCheck | undefined;
  readonly now: Date;
  readonly signal: AbortSignal;
}

/** Reads the entries that are new since the last check, and a part of the others. Rejects if the vault cannot be read. */
export async function checkVault({ newest, before, now, signal, ...place }: EntriesToCheck): Promise<VaultCheck> {
  const { base, n: last } = newest.header;
  const { url } = place.vault;
  const known = before !== undefined && before.newest >= base && before.newest <= last ? before : undefined;
  const read = known?.newest ?? base - 1;
  const start = known !== undefined && known.next >= base && known.next <= read ? known.next : base;
  const next = Math.min(read + 1, start + Math.ceil((read + 1 - base) / ROUND));
  const damaged: string[] = [];
  for (const n of [...numbers(start, next), ...numbers(read + 1, last + 1)]) {
    signal.throwIfAborted();
    if (damaged.length < MOST_NAMED) damaged.push(...(await damageOf(place, n)));
  }
  const checkedAt = now.toISOString();
  const damage = damaged.length === 0 ? before?.damage : { entries: damaged, foundAt: checkedAt };
  return { url, checkedAt, newest: last, next, damage };
}

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);

async function damageOf(place: LogPlace, n: number): Promise<string[]> {
  try {
    return (await readEntry(place, n)) === undefined ? [`entry ${n} is missing`] : [];
  } catch (error) {
    if (error instanceof EntryDamaged) return [error.message];
    throw error;
  }
}
