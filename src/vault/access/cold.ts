import { type ColdKey, isDocument } from '#core/storage/thaw.ts';
import { ColdObject, isSameVault, type StoredObject, type Vault } from '#core/vault.ts';
import { createColdFinding } from '#core/verify/cold.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getFolder } from '../layout/layout.ts';
import { parseKey } from '../layout/parse-key.ts';
import { forwardVault } from './forward.ts';
import { readSmallObject } from './get-small.ts';

/** For `catch` after a check: a cold object becomes a finding, and any other error is thrown. */
export function toColdFindings(error: unknown): Finding[] {
  if (error instanceof ColdObject) return [createColdFinding(error.key)];
  throw error;
}

/** Objects whose tiers are looked up side by side. */
const TIERS_AT_ONCE = 64;

/** A listing that also shows which files in Intelligent-Tiering are cold, at two requests for each file in that class. */
export function withResolvedTiers(vault: Vault): Vault {
  const resolve = (objects: readonly StoredObject[]) => mapConcurrent(objects, (each) => resolveTier(vault, each));

  return {
    ...forwardVault(vault),
    async *list(...args) {
      const waiting: StoredObject[] = [];
      for await (const object of vault.list(...args)) {
        if (waiting.length === 0 && !isTieredFile(object)) yield object;
        else if (waiting.push(object) === TIERS_AT_ONCE) yield* await resolve(waiting.splice(0));
      }
      yield* await resolve(waiting);
    },
  };
}

/** Intelligent-Tiering archives nothing below 128 KB, which covers nearly all documents. */
const isTieredFile = ({ key, mayBeArchived }: StoredObject): boolean => mayBeArchived === true && !isDocument(key);

export const resolveTier = async (vault: Vault, listed: StoredObject): Promise<StoredObject> =>
  isTieredFile(listed) ? ((await vault.stat(listed.key)) ?? listed) : listed;

/** The cold ones among these objects. Reads none, and lists each of their folders once, up to the last of them. */
export async function findColdKeys(vault: Vault, keys: readonly string[]): Promise<ColdKey[]> {
  const wanted = new Set(keys);
  const listed = new Map<string, StoredObject>();
  const lastKeyByFolder = new Map(keys.toSorted().map((key) => [getFolder(key) || key, key]));

  await mapConcurrent(lastKeyByFolder, async ([prefix, lastKey]) => {
    for await (const object of vault.list(prefix)) {
      if (wanted.has(object.key)) listed.set(object.key, object);
      if (object.key >= lastKey) break;
    }
  });

  const present = [...wanted].flatMap((key) => listed.get(key) ?? []);
  const objects = await mapConcurrent(present, (object) => resolveTier(vault, object));
  return objects.flatMap(({ key, thaw }) => (thaw === undefined ? [] : { key, thaw }));
}

/** One error for all these objects. Undefined if there is none. */
export function toColdError({ url }: Pick<Vault, 'url'>, objects: readonly ColdKey[]): ColdObject | undefined {
  const [first, ...others] = new Map(objects.map((each) => [each.key, each])).values();
  return first && new ColdObject(url, first.key, first.thaw, { others });
}

/** Rejects with a `ColdObject` that names all cold objects among these, so that one thaw is enough. */
export async function assertThawed(vault: Vault, keys: readonly string[]): Promise<void> {
  const error = toColdError(vault, await findColdKeys(vault, keys));
  if (error !== undefined) throw error;
}

/** Compares a document with its copy without reading either: by size, and by the digest in its signature's name. */
export async function isListedAlike(one: Vault, other: Vault, key: string): Promise<boolean> {
  const stem = key.replace(/\.json$/, '');
  const [ours, theirs] = await Promise.all([Array.fromAsync(one.list(stem)), Array.fromAsync(other.list(stem))]);

  const getSize = (objects: readonly StoredObject[]) => objects.find((each) => each.key === key)?.size;
  if (getSize(ours) === undefined || getSize(ours) !== getSize(theirs)) return false;

  const signatures = [...ours, ...theirs].map((each) => each.key).filter((each) => parseKey(each).isSignature);
  const sharesSignature = new Set(signatures).size < signatures.length;
  return signatures.length === 0 || sharesSignature;
}

/** Reads an object of `vault`. If it is a cold document, reads the same document in `other` instead. */
export async function* readOrBorrowDocument(
  bytes: AsyncIterable<Uint8Array>,
  vault: Vault,
  other: Vault,
): AsyncGenerator<Uint8Array> {
  try {
    yield* bytes;
  } catch (error) {
    const isColdDocument = error instanceof ColdObject && isDocument(error.key) && !isSameVault(vault, other);
    if (!isColdDocument || !(await isListedAlike(vault, other, error.key))) throw error;
    yield* other.read(error.key);
  }
}

/** For comparing two vaults, and never for verifying one: `other` stands in for the cold documents that both have. */
export function withBorrowedDocuments(vault: Vault, other: Vault): Vault {
  const read: Vault['read'] = (key, range, options) => {
    const bytes = vault.read(key, range, options);
    return range === undefined ? readOrBorrowDocument(bytes, vault, other) : bytes;
  };
  const get: Vault['get'] = (key, limit) =>
    vault.get(key, limit).catch((error: unknown) => {
      if (!(error instanceof ColdObject)) throw error;
      return readSmallObject(read, key, limit);
    });

  return { ...forwardVault(vault), read, get };
}
