import { defineError, dropFailure, ignoreError, LedgerholdError } from '#core/errors.ts';
import { Hold } from '#core/sets/hold.ts';
import type { ColdKey } from '#core/storage/thaw.ts';
import { ColdObject, KeyTaken, NoSuchKey, ObjectTooLarge, type Vault } from '#core/vault.ts';
import { sha256 as computeSha256 } from '#io/crypto/digest.ts';
import { tapSha256 } from '#io/crypto/hash-stream.ts';
import { isListedAlike } from '../access/cold.ts';
import { hashObject } from '../files/cited-objects.ts';
import { FORMAT_KEY, getSignatureKey } from '../layout/layout.ts';
import { type Document, readIfIntact } from '../logs/documents.ts';
import { tapStream } from '../transfer/artifact.ts';
import { copySideBySide, MAX_AHEAD_BYTES } from './copy-order.ts';

/** Some objects of the first vault are damaged. Everything else was copied. */
export class CopyRefused extends LedgerholdError {
  override readonly name = 'CopyRefused';
  readonly kind = 'violation';
  readonly keys: readonly string[];
  constructor(keys: readonly string[]) {
    const more = keys.length > 1 ? `, and ${keys.length - 1} more` : '';
    super(
      `damaged objects were not copied to the second vault: ${keys[0]} is missing or has changed${more}`,
      'Run `ledgerhold verify --all` and restore what it names from another copy. Then copy again.',
    );
    this.keys = keys;
  }
}

/** Some objects of the second vault are damaged. Everything else was copied. */
export const CopyDamaged = defineError('CopyDamaged', 'violation', (copy: Vault, keys: readonly string[]) => [
  `the second vault ${copy.url} is damaged: ${keys[0]} is missing or has changed${keys.length > 1 ? `, and ${keys.length - 1} more` : ''}`,
  'Run `ledgerhold verify --all`, and remove the changed files from the second vault. `serve` copies them again.',
]);

/** Two vaults that should be copies have different bytes under one key. */
export const CopiesDiffer = defineError('CopiesDiffer', 'violation', (key: string, from: Vault, to: Vault) => [
  `${key} is different in ${from.url} and in ${to.url}`,
  key === FORMAT_KEY
    ? 'Run `ledgerhold verify --all` on both. If the second is the copy of another vault, use an empty location instead.'
    : 'Run `ledgerhold catch-up`. If the files still differ, follow docs/runbooks/second-vault-behind.md.',
]);

/** Copies large objects inside a store, so that their bytes do not pass through this process. */
export interface LargeCopy {
  /** Smallest size to copy this way, in bytes. */
  readonly atLeast: number;
  /**
   * Copies an object to a free key, and resolves to its size. If the bytes do not match `sha256`, writes nothing and
   * resolves to undefined. Rejects like `read` and `writeOnce` of the vaults.
   */
  copy(key: string, sha256: string | undefined, signal: AbortSignal): Promise<number | undefined>;
}

/** Counts the bytes of a transfer. */
export interface CopyProgress {
  /** Adds to the total. */
  readonly expect: (bytes: number) => void;
  readonly advance: (bytes: number) => void;
}

export interface ObjectToCopy {
  readonly key: string;
  /** In bytes. A manifest gives none for a document. */
  readonly size?: number | undefined;
  readonly sha256?: string | undefined;
  /** The content, if it was read ahead. */
  readonly bytes?: Uint8Array | undefined;
}

export const sumSizes = (objects: readonly ObjectToCopy[]): number =>
  objects.reduce((sum, { size = 0 }) => sum + size, 0);

/** A running copy from one vault to another. */
export interface CopyContext {
  readonly from: Vault;
  readonly to: Vault;
  readonly signal: AbortSignal;
  /** Keys in `from` that are missing or damaged. */
  readonly damaged: Set<string>;
  /** Collects the cold objects of `from`, which are skipped. Without it, a cold object ends the copy. */
  readonly cold?: ColdKey[];
  readonly onObject: (key: string, size: number) => void;
  readonly large: LargeCopy | undefined;
  readonly progress?: CopyProgress | undefined;
}

/**
 * Adds the content of a small document or signature, so that it takes only one request when its turn comes.
 * `withFiles`: also that of a small file, which then needs no upload buffer, but may use a full disk's reserve.
 */
export async function readAhead<T extends ObjectToCopy>(
  from: Vault,
  object: T,
  { withFiles = false } = {},
): Promise<T> {
  const { key, size = 0, bytes } = object;
  const isWanted = withFiles || /\.(json|sig|entry)$/.test(key);
  if (!isWanted || size > MAX_AHEAD_BYTES || bytes !== undefined) return object;

  return { ...object, bytes: await from.get(key).catch(ignoreError(ObjectTooLarge, ColdObject)) };
}

/** Like `copyObjectOrMarkDamaged`, for many objects side by side. Resolves to the keys that `from` no longer has. */
export async function copyObjects(context: CopyContext, objects: readonly ObjectToCopy[]): Promise<string[]> {
  const absent: string[] = [];
  const prepare = async (object: ObjectToCopy, signal: AbortSignal) => {
    const loaded = await readAhead(context.from, object);
    return async (): Promise<void> => {
      if (!(await copyObjectOrMarkDamaged({ ...context, signal }, loaded, object.sha256))) absent.push(object.key);
    };
  };

  await copySideBySide(objects, prepare, context.signal);
  return absent;
}

/**
 * Copies one object, unless `to` has it. An object that does not match `sha256` is added to `damaged` and not copied.
 * Resolves to false if `from` no longer has it, as after retention. Throws `CopiesDiffer`.
 */
export async function copyObjectOrMarkDamaged(
  context: CopyContext,
  object: ObjectToCopy,
  sha256?: string,
): Promise<boolean> {
  const { from, to, damaged, onObject } = context;
  const { key } = object;
  try {
    const copied = await transferObject(context, { ...object, sha256 });
    if (copied === undefined) damaged.add(key);
    else onObject(key, copied);
  } catch (error) {
    if (error instanceof NoSuchKey) return false;
    if (!(error instanceof KeyTaken)) skipIfCold(context, error);
    else if (await doCopiesDiffer(context, key, sha256)) throw new CopiesDiffer(key, from, to);
  }
  return true;
}

/** Notes a cold object, so that newer backups are copied all the same. Throws any other error. */
export function skipIfCold({ cold }: CopyContext, error: unknown): undefined {
  if (cold === undefined || !(error instanceof ColdObject)) throw error;
  cold.push(...error.objects);
}

/** Like `LargeCopy.copy`, for an object of any size. */
async function transferObject(context: CopyContext, object: ObjectToCopy): Promise<number | undefined> {
  const { to, signal, large, progress } = context;
  const { key, size = 0, sha256, bytes } = object;
  if (large !== undefined && size >= large.atLeast) return large.copy(key, sha256, signal);
  if (bytes === undefined) return copyByStreaming(context, object);

  if (sha256 !== undefined && computeSha256(bytes) !== sha256) return undefined;
  if (!(await to.putOnce(key, bytes))) throw new KeyTaken(key);
  progress?.advance(size);
  return bytes.length;
}

async function copyByStreaming({ from, to, signal, progress }: CopyContext, { key, sha256, size }: ObjectToCopy) {
  const chunks = tapStream(from.read(key, undefined, { reuseBuffer: true }), ({ length }) => progress?.advance(length));
  const assertUnchanged = (digest: string): void => {
    if (sha256 !== undefined && digest !== sha256) throw new CopyRefused([key]);
  };
  const verified = tapSha256(chunks, assertUnchanged, size);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- undefined tells the caller that the source is damaged
  return (await to.writeOnce(key, verified, signal).catch(dropFailure(CopyRefused)))?.size;
}

/** Compares both copies of an object. If the one in `from` is damaged, only adds the key to `damaged`. */
export async function doCopiesDiffer(context: CopyContext, key: string, sha256?: string): Promise<boolean> {
  const differ = await doBytesDiffer(context, key, sha256).catch(ignoreError(ColdObject));
  return differ ?? !(await isListedAlike(context.from, context.to, key));
}

async function doBytesDiffer({ from, to, damaged }: CopyContext, key: string, sha256?: string): Promise<boolean> {
  const ours = await hashObject(from, key);
  const isDamaged = sha256 !== undefined && ours !== sha256;
  if (isDamaged) damaged.add(key);
  return !isDamaged && ours !== (await hashObject(to, key)) && !(await areSeparateHolds([from, to], key));
}

/** A hold takes the number of a lost one, which the copy may still have. A user's hold reaches the copy as a statement. */
async function areSeparateHolds(vaults: readonly Vault[], key: string): Promise<boolean> {
  if (!key.startsWith('holds/')) return false;
  return (await Promise.all(vaults.map((vault) => readIfIntact(vault, key, Hold)))).every(Boolean);
}

/** Copies a document's signature, then the document. A missing signature is damage. Throws `CopiesDiffer`. */
export async function copyWithSignature(context: CopyContext, document: Document<unknown>): Promise<void> {
  const { from, to, damaged, onObject } = context;
  const { key, sha256 } = document;
  const signatureAt = getSignatureKey(key, sha256);
  const signature = await from.get(signatureAt);
  if (signature === undefined) {
    damaged.add(key);
    return;
  }
  if (await to.putOnce(signatureAt, signature)) onObject(signatureAt, signature.length);
  await copyDocument(context, document);
}

/** Copies a document whose signature has arrived. Throws `CopiesDiffer`. */
export async function copyDocument(context: CopyContext, { key, bytes }: Document<unknown>): Promise<void> {
  const { from, to, onObject } = context;
  if (await to.putOnce(key, bytes)) onObject(key, bytes.length);
  else if (await doCopiesDiffer(context, key)) throw new CopiesDiffer(key, from, to);
}
