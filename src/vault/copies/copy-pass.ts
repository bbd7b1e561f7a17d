import type { ChainManifest } from '#core/chain/chain.ts';
import { ignoreError } from '#core/errors.ts';
import { type Manifest, Tombstone } from '#core/sets/manifest.ts';
import { ColdObject, type StoredObject, type Vault, type VaultJanitor } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { verifySignature } from '#io/crypto/signatures.ts';
import { type CitedObject, hashObject } from '../files/cited-objects.ts';
import { removeObject } from '../files/remove.ts';
import { getLeasesPrefix, getPublicKeyObjectKey, getSignatureKey } from '../layout/layout.ts';
import { isKeyOfKind, parseAttempt } from '../layout/parse-key.ts';
import { type Document, readIfIntact } from '../logs/documents.ts';
import { isAsSigned, type LogComparison } from '../members/compare-logs.ts';
import {
  CopiesDiffer,
  type CopyContext,
  copyDocument,
  copyObjects,
  copyWithSignature,
  doCopiesDiffer,
  type ObjectToCopy,
  skipIfCold,
  sumSizes,
} from './copy-object.ts';
import { createTransferLimit } from './copy-order.ts';
import { hasChanged, wasWrittenAfter } from './inspect-copy.ts';

export interface BackupCopyContext extends CopyContext {
  readonly recheck: 'sizes' | 'documents' | undefined;
  /** Keys in `to` whose bytes have changed. */
  readonly damagedCopies: Set<string>;
  /** Keys of records that differ in the two vaults. Either may be the right one. */
  readonly differing: Set<string>;
  readonly janitor: Pick<VaultJanitor, 'remove'> | undefined;
}

export interface BackupToCopy {
  readonly manifest: Document<Manifest | ChainManifest>;
  readonly tombstone?: Document<Tombstone> | undefined;
  readonly isExpired: boolean;
  readonly cited: readonly CitedObject[];
  /** The leases that `to` lacks, if they were read ahead. */
  readonly leases?: readonly ObjectToCopy[];
}

/** The copy of one log. */
export interface CopyPass extends BackupCopyContext {
  readonly heads: LogComparison;
  /** Looks an object up in `to`, as it was when its folder was first listed. */
  readonly findCopy: (key: string) => Promise<StoredObject | undefined>;
  /** Keys that need no more work: chunks of an earlier backup, and objects that were copied ahead. */
  readonly visited: Set<string>;
}

export function createPass(context: BackupCopyContext, heads: LogComparison, nodePrefix: string): CopyPass {
  const listOnce = memoize((prefix: string) => listByKey(context.to, prefix));
  const findCopy = async (key: string): Promise<StoredObject | undefined> => {
    const folder = /^sets\/[^/]+\/(?:pieces\/|runs\/[^/]+\/)/.exec(key)?.[0];
    const prefix = context.recheck === undefined ? folder : nodePrefix;
    return prefix === undefined ? context.to.stat(key) : (await listOnce(prefix)).get(key);
  };
  return { ...context, heads, findCopy, visited: new Set() };
}

const listByKey = async (vault: Vault, prefix: string): Promise<Map<string, StoredObject>> =>
  new Map(await Array.fromAsync(vault.list(prefix), (object) => [object.key, object] as const));

/** Copies or compares what a manifest cites. Resolves to the keys that neither vault has. */
export async function copyCitedObjects(pass: CopyPass, { manifest, cited }: BackupToCopy): Promise<string[]> {
  const { seq, slot } = manifest.value;
  const isNew = seq > pass.heads.theirs;
  const copiedManifest = isNew ? undefined : await pass.findCopy(manifest.key);

  const compareOrSelect = async (object: CitedObject): Promise<CitedObject[]> => {
    pass.signal.throwIfAborted();
    const copy = await pass.findCopy(object.key);
    if (copy === undefined) return [object];
    if (isNew && isOfSlot(object, slot) && (await removeIfLeftover(pass, object, copy))) return [object];

    await compareCopy(pass, object, copy, copiedManifest);
    return [];
  };
  const limit = createTransferLimit();
  const open = cited.filter(({ key }) => !pass.visited.has(key));
  const missing = await mapConcurrent(open, (object) => limit(object, () => compareOrSelect(object)));

  const absent = await copyObjects(pass, missing.flat());
  for (const { key } of open) if (isKeyOfKind(key, 'chunk')) pass.visited.add(key);
  for (const key of absent) pass.visited.delete(key);
  return absent;
}

/** Whether the copy has met no damaged or cold object of a backup, in either vault. */
export function hasArrivedWhole(
  { damaged, damagedCopies, cold = [] }: BackupCopyContext,
  backup: BackupToCopy,
): boolean {
  const isFaulty = (key: string) => damaged.has(key) || damagedCopies.has(key) || cold.some((each) => each.key === key);
  return ![backup.manifest, ...backup.cited].some(({ key }) => isFaulty(key));
}

/** False for a chunk that a backup shares with an earlier one. */
export const isOfSlot = ({ key }: CitedObject, slot: string): boolean =>
  !isKeyOfKind(key, 'chunk') || parseAttempt(key)?.slot === slot;

/**
 * A file that arrived without its manifest may be of another backup: a vault that comes back from an older image uses
 * the same keys again, often for files of the same size. Resolves to true if the key is free now.
 */
async function removeIfLeftover(pass: CopyPass, cited: CitedObject, copy: StoredObject): Promise<boolean> {
  const readsBytes = copy.size < (pass.large?.atLeast ?? Infinity);
  if (!(await hasChanged(pass.to, cited, copy, readsBytes, pass.signal))) return false;
  return removeLeftover(pass, cited.key);
}

async function compareCopy(pass: CopyPass, cited: CitedObject, copy: StoredObject, manifest: StoredObject | undefined) {
  // Where large objects bypass this process, it has no time to read them either.
  const isSuspect =
    manifest !== undefined && wasWrittenAfter(copy, manifest) && copy.size < (pass.large?.atLeast ?? Infinity);
  const readsBytes = (pass.recheck === 'documents' && cited.size === undefined) || isSuspect;
  if (await hasChanged(pass.to, cited, copy, readsBytes, pass.signal)) pass.damagedCopies.add(cited.key);
}

/** The leases come last, because one that says "sealed" needs its manifest. */
export async function copyClosingDocuments(pass: CopyPass, { manifest, leases }: BackupToCopy): Promise<void> {
  const { node, seq, slot } = manifest.value;
  await copySignedDocument(pass, manifest, seq <= pass.heads.theirs);
  if (leases !== undefined) await copyObjects(pass, leases);
  else if (seq >= pass.heads.theirs) await copyUnderPrefix(pass, getLeasesPrefix(node, slot));
}

/** Copies a manifest or tombstone with its signature. One that was copied before is put back or compared. */
export async function copySignedDocument(
  pass: CopyPass,
  document: Document<{ readonly signer: string }>,
  wasCopied: boolean,
): Promise<void> {
  pass.signal.throwIfAborted();
  const { key, sha256 } = document;
  const signatureKey = getSignatureKey(key, sha256);
  const copy = wasCopied ? await pass.findCopy(key) : undefined;
  if (copy !== undefined && pass.recheck === undefined) return;

  const store = pass.visited.has(signatureKey) ? copyDocument : copyWithSignature;
  if (copy === undefined || (await pass.findCopy(signatureKey)) === undefined)
    return store(pass, document).catch(async (error: unknown) => {
      if (!(error instanceof CopiesDiffer && (await hasEquivalentTombstone(pass.to, document))))
        skipIfCold(pass, error);
    });
  if (pass.recheck === 'documents') await compareSignedCopy(pass, document).catch(ignoreError(ColdObject));
}

async function compareSignedCopy(pass: CopyPass, document: Document<{ readonly signer: string }>): Promise<void> {
  const { key, sha256 } = document;
  const signatureKey = getSignatureKey(key, sha256);

  if ((await hashObject(pass.to, key)) !== sha256 && !(await hasEquivalentTombstone(pass.to, document)))
    pass.damagedCopies.add(key);
  // Two signatures of the same bytes may differ, and both be valid.
  const publicKey = await pass.from.get(getPublicKeyObjectKey(document.value.signer));
  const signature = await pass.to.get(signatureKey);
  if (publicKey && signature && !verifySignature(Buffer.from(publicKey).toString(), document.bytes, signature))
    pass.damagedCopies.add(signatureKey);
}

/** A vault that came back from an older image lets a backup expire a second time, with a tombstone of another date. */
async function hasEquivalentTombstone(copy: Vault, { key, value }: Document<unknown>): Promise<boolean> {
  const own = Tombstone.safeParse(value).data;
  const other = own && (await readIfIntact(copy, key, Tombstone));
  return other !== undefined && other.value.manifest === own?.manifest && isAsSigned(copy, key, other.bytes);
}

/** Copies the objects under a prefix that `to` lacks. */
export async function copyUnderPrefix(
  context: BackupCopyContext,
  prefix: string,
  isWanted?: (key: string) => boolean,
): Promise<void> {
  await copyObjects(context, await listMissingObjects(context, prefix, isWanted));
}

/** The objects under a prefix that `to` lacks. One that has another size there is added to `differing`. */
export async function listMissingObjects(
  context: BackupCopyContext,
  prefix: string,
  isWanted: (key: string) => boolean = () => true,
): Promise<StoredObject[]> {
  const missing: StoredObject[] = [];
  let copies: Map<string, StoredObject> | undefined;
  for await (const object of context.from.list(prefix)) {
    context.signal.throwIfAborted();
    if (!isWanted(object.key)) continue;
    copies ??= await listByKey(context.to, prefix);
    const copy = copies.get(object.key);
    if (copy === undefined) missing.push(object);
    else if (copy.size !== object.size && (await doCopiesDiffer(context, object.key)))
      context.differing.add(object.key);
  }

  context.progress?.expect(sumSizes(missing));
  return missing;
}

/** Without a janitor, reports the object as damaged and resolves to false. */
export async function removeLeftover({ janitor, damagedCopies }: BackupCopyContext, key: string): Promise<boolean> {
  if (janitor === undefined) damagedCopies.add(key);
  else await removeObject(janitor, key, { code: 'copy-leftover' });
  return janitor !== undefined;
}
