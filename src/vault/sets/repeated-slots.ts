import { ignoreError } from '#core/errors.ts';
import { Instant } from '#core/names.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeSuccesses } from '#io/async/memoize.ts';
import { findFirstIndex } from '../access/listing.ts';
import { getLeaseKey } from '../layout/layout.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { type LogEntry, readOrAddFinding } from '../logs/verify-log.ts';
import { readLease } from '../records/leases.ts';

/** Maps the number of each entry that repeats a slot to the number of the first backup with that slot. */
export type TwinFinder = (entries: readonly LogEntry[]) => Promise<ReadonlyMap<number, number>>;

/** Resolves to the slot at an index of the log, or to undefined if its manifest cannot be read. */
type SlotReader = (index: number) => Promise<string | undefined>;

/** How many backups may have been sealed between a slot's first lease and its own. */
const OVERLAPPING_BACKUPS = 8;

/** The number of the newest manifest when a slot was first claimed. Undefined if its lease does not say. */
export async function readHeadAtFirstLease(vault: Vault, node: string, slot: string): Promise<number | undefined> {
  const key = getLeaseKey(node, slot, 1);
  const lease = (await readOrAddFinding([], key, () => readLease(vault, key)))?.value;
  return lease?.fence === 1 ? lease.head : undefined;
}

/**
 * Creates a search for old manifests that were signed again, among these ascending numbers. It takes samples, and
 * compares all slots once a sample has shown a repeated one. Samples rely on ascending slots. With `readsLeases`, it also
 * looks where the first lease places the backup of the newest entry, and of each whose slot is a name.
 */
export function createTwinFinder(vault: Vault, node: string, seqs: readonly number[], readsLeases = false): TwinFinder {
  const given = new Map<number, string | undefined>();
  const readSlotOfSeq = memoizeSuccesses(async (seq: number) => {
    if (given.has(seq)) return given.get(seq);
    return (await readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject)))?.value.slot;
  });
  const readSlot: SlotReader = (index) => readSlotOfSeq(seqs[index] ?? 0);
  let hasRepeat = false;

  const isSealedAfterLease = async ({ seq, slot }: { seq: number; slot: string }): Promise<boolean> => {
    const head = await readHeadAtFirstLease(vault, node, slot);
    if (head === undefined) return false;

    const next = seqs.filter((each) => each > head && each < seq).slice(0, OVERLAPPING_BACKUPS);
    return (await mapConcurrent(next, readSlotOfSeq)).includes(slot);
  };

  return async (entries) => {
    for (const { seq, manifest } of entries) given.set(seq, manifest?.value.slot);
    const readable = entries.flatMap(({ seq, manifest }) => (manifest ? { seq, slot: manifest.value.slot } : []));

    for (const { seq, slot } of readable) {
      const index = findFirstIndex(seqs, (each) => each >= seq);
      hasRepeat ||= await isSlotBefore(readSlot, index, slot);
    }
    // A lease for each entry would be too many requests. After one repeat, all slots are compared anyway.
    const asked = readable.filter((each) => each === readable.at(-1) || !Instant.safeParse(each.slot).success);
    if (readsLeases) hasRepeat ||= (await mapConcurrent(asked, isSealedAfterLease)).includes(true);

    const twins = new Map<number, number>();
    if (!hasRepeat) return twins;

    const slots = await mapConcurrent(seqs, readSlotOfSeq);
    for (const { seq, slot } of readable) {
      const first = seqs[slots.indexOf(slot)];
      if (first !== undefined && first < seq) twins.set(seq, first);
    }
    return twins;
  };
}

/**
 * Slots ascend. After a row of k repeated ones, the log is at least k slots behind, so two samples that are at most k
 * apart show the step back. Hence the distance between samples may double as they get farther from `own`.
 */
async function isSlotBefore(readSlot: SlotReader, own: number, slot: string): Promise<boolean> {
  const searches: Promise<boolean>[] = [];
  for (let high = own - 1; high >= 0;) {
    // Multiples of a power of two, so that neighbors share their samples.
    const step = 2 ** Math.floor(Math.log2(own - high));
    const low = Math.max(0, Math.floor((high - 1) / step) * step);
    searches.push(isSlotWithin(readSlot, low, high, slot));
    high = low === 0 ? -1 : low;
  }
  return (await Promise.all(searches)).includes(true);
}

/** Bisects a stretch if its ends enclose the slot, are out of order, or only one of them can be read. */
async function isSlotWithin(readSlot: SlotReader, low: number, high: number, slot: string): Promise<boolean> {
  const [first, last] = await Promise.all([readSlot(low), readSlot(high)]);
  if (first === slot || last === slot) return true;
  if (high - low <= 1 || (first === undefined && last === undefined)) return false;

  const isAscending = first !== undefined && last !== undefined && first < last;
  if (isAscending && (slot < first || slot > last)) return false;

  const middle = Math.floor((low + high) / 2);
  return (await isSlotWithin(readSlot, low, middle, slot)) || isSlotWithin(readSlot, middle, high, slot);
}
