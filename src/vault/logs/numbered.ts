import type * as z from 'zod';
import type { ErrorTexts } from '#core/errors.ts';
import { MAX_SEQ } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listNumberedKeys } from '../access/listing.ts';
import { getNumberedKey, parseKeyNumber } from '../layout/layout.ts';
import { type Document, putDocumentIfAbsent, readIfIntact } from './documents.ts';

/** Documents that are numbered from 1 under one prefix, such as a node's manifests. */
export interface NumberedKeys {
  readonly prefix: string;
  readonly keyOf: (n: number) => string;
}

export const toLog = (prefix: string): NumberedKeys => ({ prefix, keyOf: (n) => getNumberedKey(prefix, n) });

/** Stores a record, with a signature if there is a `signer`. Rejects if the key is taken: do not catch that. */
export type PutRecord = <T>(key: string, value: T, signer?: Signer) => Promise<Document<T>>;

class NumberTaken extends Error {}

/**
 * Appends to a log that others write too. `write` reads the newest record, and puts the next one or nothing. If another
 * writer takes that number first, `write` runs again; `conflicts` says how often that has happened.
 * Each conflict is a record that another writer has stored, so the competing writers bound the loop.
 */
export async function appendToLog<R>(
  vault: Vault,
  write: (put: PutRecord, conflicts: number) => Promise<R>,
): Promise<R> {
  const put: PutRecord = async (key, value, signer) => {
    const { won, ...stored } = await putDocumentIfAbsent(vault, key, value, signer);
    if (!won) throw new NumberTaken();
    return stored;
  };
  for (let conflicts = 0; ; conflicts += 1) {
    try {
      return await write(put, conflicts);
    } catch (error) {
      if (!(error instanceof NumberTaken)) throw error;
    }
  }
}

/** Appends a record that does not depend on those before it. `build` gets its number. */
export async function appendRecord<T>(vault: Vault, log: NumberedKeys, build: (n: number) => T, signer?: Signer) {
  const next = (await findNewestNumber(vault, log)) + 1;
  return appendToLog(vault, (put, conflicts) => put(log.keyOf(next + conflicts), build(next + conflicts), signer));
}

/** No log gets half as far as its numbers allow. One that continued after such a foreign record could run out of them. */
export const isPlausibleNumber = (n: number): boolean => n < MAX_SEQ / 2;

/** The texts of the error for a log whose numbers are used up. */
export const describeBlockedLog = (key: string): ErrorTexts => [
  `${key} has the highest possible number, so no record can follow it`,
  'Delete this object: this software did not write it.',
];

/** The records under a prefix, oldest first. Leaves out those that cannot be read. */
export async function readLog<T>(vault: Vault, prefix: string, schema: z.ZodType<T>): Promise<Document<T>[]> {
  const records = await mapConcurrent(await listNumberedKeys(vault, prefix), (key) => readIfIntact(vault, key, schema));
  return records.filter((record) => record !== undefined);
}

/** Like `readLog`, but lazily and newest first. */
export async function* readLogNewestFirst<T>(vault: Vault, log: NumberedKeys, schema: z.ZodType<T>) {
  let listed: readonly number[] | undefined;
  let unreadable = 0;
  let next = await findNewestNumber(vault, log);
  while (next > 0) {
    const current = next;
    const record = await readIfIntact(vault, log.keyOf(current), schema);
    if (record === undefined) unreadable += 1;
    else yield record;

    // A stray object may have an arbitrarily high number, so a gap is crossed by a listing.
    if (unreadable > 1) listed ??= await listDocumentNumbers(vault, log.prefix);
    next = listed === undefined ? current - 1 : (listed.findLast((n) => n < current) ?? 0);
  }
}

/**
 * Lists the document numbers under a prefix, ascending. A gap is represented by its first missing number only, because
 * a single stray object may have an arbitrarily high number.
 */
export async function listDocumentNumbers(vault: Vault, prefix: string): Promise<number[]> {
  const numbers: number[] = [];
  for await (const { key } of vault.list(prefix)) {
    const n = parseKeyNumber(key);
    if (n === undefined) continue;
    const next = (numbers.at(-1) ?? 0) + 1;
    if (n > next) numbers.push(next);
    numbers.push(n);
  }
  return numbers;
}

/** The lowest number under a prefix, or after one of its keys. */
export async function findFirstNumber(vault: Vault, prefix: string, after?: string): Promise<number | undefined> {
  for await (const { key } of vault.list(prefix, after)) {
    const number = parseKeyNumber(key);
    if (number !== undefined) return number;
  }
  return undefined;
}

/** A page of a listing has 1,000 keys: room for this many documents with their signatures. */
const DOCUMENTS_PER_PAGE = 256;

/** The results of earlier searches, by vault and prefix. They only say where the next search starts. */
const newestFound = new WeakMap<Vault, Map<string, Promise<number>>>();

/**
 * The newest document number, or 0 if there is none. Needs few listings, even for long sequences. After an earlier call
 * with this vault, or given its result as `previousNewest`, one listing is usually enough.
 */
export async function findNewestNumber(vault: Vault, numbered: NumberedKeys, previousNewest = 0): Promise<number> {
  const searches = newestFound.get(vault) ?? new Map<string, Promise<number>>();
  newestFound.set(vault, searches);
  const earlier = searches.get(numbered.prefix);
  const search = async () => {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the search then begins at an earlier number
    const start = Math.max(0, ((await earlier?.catch(() => undefined)) ?? previousNewest) - 1);
    const later = await findNewestAfter(vault, numbered, start);
    // Nothing after the start: the vault has gone back.
    return later === start && start > 0 ? findNewestAfter(vault, numbered, 0) : later;
  };
  const searching = search();
  // Callers that come during the first search, which is the long one, wait for it.
  if (earlier === undefined) searches.set(numbered.prefix, searching);
  const newest = await searching;
  searches.set(numbered.prefix, searching);
  return newest;
}

/** The result of the last search in this vault, without a request; 0 if there was none. */
export const recallNewestNumber = async (vault: Vault, { prefix }: NumberedKeys): Promise<number> =>
  (await newestFound
    .get(vault)
    ?.get(prefix)
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the search then begins at an earlier number
    ?.catch(() => 0)) ?? 0;

/** Resolves to `start` if no document follows it. */
async function findNewestAfter(vault: Vault, numbered: NumberedKeys, start: number): Promise<number> {
  let newest = start;
  for await (const { key } of vault.list(numbered.prefix, numbered.keyOf(start))) {
    newest = parseKeyNumber(key) ?? newest;
    if (newest - start > DOCUMENTS_PER_PAGE)
      return findNewestAfter(vault, numbered, await findLastPageStart(vault, numbered, newest));
  }
  return newest;
}

/** Finds the newest number after `known` by exponential search, for a store that cannot be listed. */
export async function probeNewestNumber(exists: (n: number) => Promise<boolean>, known = 0): Promise<number> {
  let present = known;
  for (let step = 1, absent = MAX_SEQ + 1; absent - present > 1; step *= 2) {
    const n = Math.min(present + step, Math.floor((present + absent) / 2));
    if (await exists(n)) present = n;
    else absent = n;
  }
  return present;
}

/**
 * Finds a number at most one page before the newest, or before a gap: doubles the step until a document is missing,
 * then halves it. Takes 6 requests for 2,000 documents, 13 for 20,000.
 */
async function findLastPageStart(vault: Vault, { keyOf }: NumberedKeys, existing: number): Promise<number> {
  const exists = async (n: number) => (await vault.stat(keyOf(n))) !== undefined;
  let low = existing;
  let step = DOCUMENTS_PER_PAGE;
  // Keys have eight digits. A longer number would sort before them, and the loop would not end.
  while (low + step < MAX_SEQ && (await exists(low + step))) {
    low += step;
    step *= 2;
  }
  for (let high = Math.min(low + step, MAX_SEQ); high - low > DOCUMENTS_PER_PAGE;) {
    const middle = low + Math.floor((high - low) / 2);
    if (await exists(middle)) low = middle;
    else high = middle;
  }
  return low;
}
