import type { ChargedFiles } from '#core/storage/storage-classes.ts';
import { isDocument } from '#core/storage/thaw.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import { forwardVault } from '../access/forward.ts';
import { getFolder, parseBlockRange } from '../layout/layout.ts';

/** What a listing shows about the storage classes of a node's files. */
export interface ListedClasses {
  readonly coldKeys: ReadonlySet<string>;
  /** The files with a retrieval fee. */
  readonly chargedKeys: ReadonlySet<string>;
  /** Undefined if there is none. */
  readonly charged: ChargedFiles | undefined;
}

export interface ClassRecorder {
  /** The same vault, whose listings are recorded. */
  readonly vault: Vault;
  /** Lists one more prefix, and sums up all listings. */
  finish(prefix: string): Promise<ListedClasses>;
}

export function recordClasses(vault: Vault): ClassRecorder {
  const coldKeys = new Set<string>();
  const readable = new Map<string, StoredObject>();

  function record(object: StoredObject): StoredObject {
    if (object.isArchived === true) coldKeys.add(object.key);
    else if (!isDocument(object.key)) readable.set(object.key, object);
    return object;
  }

  async function* list(...args: Parameters<Vault['list']>): AsyncGenerator<StoredObject> {
    for await (const object of vault.list(...args)) yield record(object);
  }

  async function finish(prefix: string): Promise<ListedClasses> {
    const hasClasses = !vault.url.startsWith('file:');
    if (hasClasses) for await (const object of vault.list(prefix)) record(object);

    const files = [...readable.values()];
    const chargedKeys = new Set(files.filter((file) => file.chargedClass !== undefined).map(({ key }) => key));
    return { coldKeys, chargedKeys, charged: chargedKeys.size === 0 ? undefined : sumChargedFiles(files) };
  }

  return { vault: { ...forwardVault(vault), list }, finish };
}

export const listClasses = (vault: Vault, prefix: string): Promise<ListedClasses> =>
  recordClasses(vault).finish(prefix);

const sumBytes = (files: readonly StoredObject[]): number => files.reduce((sum, { size }) => sum + size, 0);

function sumChargedFiles(files: readonly StoredObject[]): ChargedFiles {
  const bytes: ChargedFiles['bytes'] = {};
  for (const [chargedClass, inClass] of Map.groupBy(files, (file) => file.chargedClass))
    if (chargedClass !== undefined) bytes[chargedClass] = sumBytes(inClass);

  const last = files.reduce((newest, file) => (file.modifiedAt >= newest.modifiedAt ? file : newest));
  const isChainFile = parseBlockRange(last.key) !== undefined;
  const ofNewest = isChainFile ? [last] : files.filter(({ key }) => getFolder(key) === getFolder(last.key));
  const chargedClass = ofNewest.find((file) => file.chargedClass !== undefined)?.chargedClass;

  const sums = { bytes, readableBytes: sumBytes(files) };
  return chargedClass === undefined ? sums : { ...sums, newest: { chargedClass, bytes: sumBytes(ofNewest) } };
}
