import { ignoreError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { isObject, tryParseJson } from '#core/parsing/json.ts';
import { HOLD_STATEMENTS_PREFIX } from '#core/sets/hold.ts';
import { Tombstone } from '#core/sets/manifest.ts';
import { findFolder } from '#core/storage/vault-folders.ts';
import { isSameVault, ObjectTooLarge, type StoredObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { matchesKeyFingerprint } from '#io/crypto/signatures.ts';
import { createSeqRange, filterConcurrent } from '../access/concurrency.ts';
import { type CitedObject, hashObject, listCitedObjects } from '../files/cited-objects.ts';
import { FORMAT_KEY, getSignatureKey, getTombstoneKey } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { type Document, readIfIntact } from '../logs/documents.ts';
import type { ManifestLog } from '../logs/manifest-log.ts';
import { findNewestNumber, toLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey } from '../logs/trust.ts';
import { isAsSigned } from '../members/compare-logs.ts';
import { type AnyManifest, type BranchContext, listSignedKeys } from './branches.ts';
import { isRecordKey } from './recover-records.ts';
import type { Histories } from './versions.ts';

/** An object that the vault has lost, or may have with other bytes. */
export interface Repair extends CitedObject {
  readonly backup?: string;
}

export interface RepairContext extends BranchContext {
  /** Of the vault that catches up. */
  readonly histories: Histories;
}

/** The doubtful objects of the backups that the vault and the copy have in common, in the order of their repair. */
export async function listBackupRepairs(context: RepairContext, log: ManifestLog<AnyManifest>, node: string) {
  const { vault, copy, histories } = context;
  const numbered = toLog(log.getPrefix(node));
  const ownHead = await findNewestNumber(vault, numbered);
  const theirHead = await findNewestNumber(copy.vault, numbered);
  const signatures = [...histories.keys()].filter((key) => key.startsWith(numbered.prefix) && key.endsWith('.sig'));
  const signedNumbers = new Set(signatures.map((key) => Number.parseInt(key.slice(numbered.prefix.length), 10)));
  const pairs = await mapConcurrent(createSeqRange(Math.min(ownHead, theirHead)), async (seq) => {
    const [own, theirs] = await Promise.all(
      [vault, copy.vault].map((each) => readIfIntact(each, numbered.keyOf(seq), log.schema)),
    );
    if (theirs === undefined) return { seq, theirs };
    const isIntact = own?.sha256 === theirs.sha256;
    const isOther = !isIntact && own !== undefined && (await isSignedByTrustedKey(vault, context.trust, own));
    // The name of a signature has the digest of its manifest, and so tells which manifest the vault has lost.
    const isShared = isIntact || (!isOther && histories.has(getSignatureKey(theirs.key, theirs.sha256)));
    return { seq, theirs, isIntact, isShared, isForked: !isShared && (isOther || signedNumbers.has(seq)) };
  });
  const forkAt = pairs.findIndex(({ isForked }) => isForked);
  const before = forkAt < 0 ? pairs : pairs.slice(0, forkAt);
  const isContained = forkAt < 0 && ownHead <= theirHead;
  const common = isContained ? pairs : before.slice(0, before.findLastIndex(({ isShared }) => isShared) + 1);
  const repairs = await mapConcurrent(common, async ({ seq, theirs, isIntact = false }) => {
    const isLinked = (pairs[seq]?.theirs?.value.previous ?? theirs?.sha256) === theirs?.sha256;
    const isInPlace =
      theirs?.value.network === context.network && theirs.value.node === node && theirs.value.seq === seq;
    return theirs !== undefined && isLinked && isInPlace ? listDoubtfulObjects(context, theirs, isIntact) : [];
  });
  return repairs.flat();
}

async function listDoubtfulObjects(context: RepairContext, manifest: Document<AnyManifest>, isIntact: boolean) {
  const { vault, copy, trust, histories } = context;
  const { node, seq } = manifest.value;
  const readTombstone = async (from: Vault) => {
    const found = await readIfIntact(from, getTombstoneKey(node, seq), Tombstone);
    if (found?.value.manifest !== manifest.sha256) return undefined;
    return (await isSignedByTrustedKey(from, trust, found)) ? found : undefined;
  };
  const isExpired = 'components' in manifest.value && (await readTombstone(vault)) !== undefined;
  const theirs = isExpired || !('components' in manifest.value) ? undefined : await readTombstone(copy.vault);
  const tombstoneKeys = theirs === undefined ? [] : listSignedKeys(theirs);
  // A copy may have expired a backup that this vault keeps.
  const hasLostTombstone = theirs !== undefined && (!isIntact || tombstoneKeys.some((key) => histories.has(key)));
  const storedAt = isIntact ? histories.get(manifest.key)?.[0]?.modifiedAt : undefined;
  // A backup's files are written once, and before its manifest.
  const isDoubtful = ({ key, size }: Pick<CitedObject, 'key' | 'size'>): boolean => {
    const [current, earlier] = histories.get(key) ?? [];
    if (current === undefined || current.isDeleteMarker || storedAt === undefined) return true;
    return earlier !== undefined || current.size !== (size ?? current.size) || current.modifiedAt > storedAt;
  };
  const cited = await listCitedObjects(copy.vault, manifest.value, isExpired || hasLostTombstone);
  const files = cited.filter(isDoubtful);
  const documents = [
    ...(hasLostTombstone ? tombstoneKeys : []),
    ...listSignedKeys(manifest).filter((key) => isDoubtful({ key })),
  ];
  if (files.length + documents.length === 0 || !(await isSignedByTrustedKey(copy.vault, trust, manifest))) return [];
  const backup = formatSetId(node, seq);
  return [...files, ...(await citeKeys(copy.vault, documents))].map((each): Repair => ({ ...each, backup }));
}

/** The records that the vault has lost. A record that is only newer in the copy is left to the comparison of the logs. */
export async function listRecordRepairs({ vault, copy, histories }: RepairContext): Promise<Repair[]> {
  const isOwn = copy.isRecovered === true && isSameVault(vault, copy.vault);
  const isLost = async ({ key, size }: StoredObject): Promise<boolean> => {
    const [current, earlier] = histories.get(key) ?? [];
    if (!isRecordKey(key) || (!isOwn && (findFolder(key)?.kind === 'local' || isKeyOfKind(key, 'summary'))))
      return false;
    if (current === undefined || current.isDeleteMarker) return isOwn || key.startsWith(HOLD_STATEMENTS_PREFIX);
    if (earlier === undefined && current.size === size) return key === FORMAT_KEY;
    // As of an earlier time, a key that was deleted and used again may belong to another branch.
    if (isOwn && (copy.asOf === undefined || earlier?.isDeleteMarker === false)) return true;
    return !(await looksIntact(vault, key)) && looksIntact(copy.vault, key);
  };
  const objects = await Array.fromAsync(copy.vault.list(''));
  const lostKeys = (await filterConcurrent(objects, isLost)).map(({ key }) => key);
  return citeKeys(copy.vault, lostKeys);
}

/** Leases are never locked, so an attacker can leave junk in their place, and destroy the originals. */
export async function listJunkLeases({ vault, copy, histories }: RepairContext): Promise<string[]> {
  if (copy.isRecovered !== true || !isSameVault(vault, copy.vault)) return [];
  const isJunk = async (key: string) => (await copy.vault.stat(key)) === undefined && !(await looksIntact(vault, key));
  const keys = [...histories].flatMap(([key, [current]]) =>
    key.startsWith('leases/') && key.endsWith('.json') && !current?.isDeleteMarker ? key : [],
  );
  return filterConcurrent(keys, isJunk);
}

/** Whether an object is a public key or a document, and matches the digest in its own name or in that of its signature. */
async function looksIntact(vault: Vault, key: string): Promise<boolean> {
  const bytes = await vault.get(key).catch(ignoreError(ObjectTooLarge));
  if (bytes !== undefined && key.endsWith('.pem')) return matchesKeyFingerprint(key.slice('keys/'.length, -4), bytes);
  const json = tryParseJson(bytes);
  return isObject(json) && 'format' in json && (!('signer' in json) || isAsSigned(vault, key, bytes));
}

export async function citeKeys(copy: Vault, keys: readonly string[]): Promise<CitedObject[]> {
  const digests = await mapConcurrent(keys, (key) => hashObject(copy, key));
  return keys.flatMap((key, index) => (digests[index] === undefined ? [] : { key, sha256: digests[index] }));
}
