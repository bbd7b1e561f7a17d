import type * as z from 'zod';
import type { ChainManifest } from '../../core/chain/chain.ts';
import { coversSeq, type Gap } from '../../core/sets/gap.ts';
import { type Manifest, Tombstone } from '../../core/sets/manifest.ts';
import type { StoredObject, Vault, VaultJanitor } from '../../core/vault.ts';
import { memoize, memoizeFirstCall } from '../../io/async/memoize.ts';
import { verifySignature } from '../../io/signatures.ts';
import { HISTORY } from '../chain/history.ts';
import { createSeqRange, mapLazilyInGrowingBatches } from '../concurrency.ts';
import { type Document, NotADocument, readDocument, readIfIntact } from '../documents.ts';
import { readAcceptedGaps } from '../gaps.ts';
import {
  getGenesisPrefix,
  getLeasesPrefix,
  getPublicKeyObjectKey,
  getSignatureKey,
  getTombstoneKey,
  getTombstonesPrefix,
  parseKeyNumber,
} from '../layout.ts';
import { type ManifestLog, SETS } from '../manifest-log.ts';
import { isAsSigned, type LogComparison } from '../members/compare-logs.ts';
import { readAcceptedLosses } from '../sets/accepted-losses.ts';
import { readRetentionSummary } from '../sets/summary.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '../trust.ts';
import { type CitedObject, hashObject, listCitedObjects } from './cited-objects.ts';
import {
  CopiesDiffer,
  type CopyContext,
  copyObjectOrMarkDamaged,
  copyWithSignature,
  doCopiesDiffer,
} from './copy-object.ts';
import { hasChanged, wasWrittenAfter } from './inspect-copy.ts';

export interface BackupCopyContext extends CopyContext {
  readonly recheck: 'sizes' | 'documents' | undefined;
  /** Keys in `to` whose bytes have changed. */
  readonly damagedCopies: Set<string>;
  /** Keys of records that differ in the two vaults. Either may be the right one. */
  readonly differing: Set<string>;
  readonly janitor: Pick<VaultJanitor, 'remove'> | undefined;
}

/** Copies a node's new backups and tombstones, and compares the backups that are kept. */
export async function copySetBackups(context: BackupCopyContext, node: string, heads: LogComparison): Promise<void> {
  if (heads.ours === 0) return;
  if (heads.ours > heads.theirs) await removeLeftoverTombstone(context, node, heads.theirs + 1);
  const isExpiredThere = await loadExpiryTest(context, node);
  // The newest copied backup is always visited: its lease may have ended after it was copied.
  const isDue = (seq: number) => context.recheck !== undefined || seq >= heads.theirs || !isExpiredThere(seq);
  const pass = createPass(context, heads, `sets/${node}/`);
  const copyGapsOnce = memoizeFirstCall(() => copyAcceptedGaps(context, node));
  const readBackup = async (seq: number) => {
    const key = SETS.getKey(node, seq);
    const manifest = await readOrMarkDamaged(context, key, SETS.schema);
    if (manifest === undefined && !(await copyGapsOnce()).some((each) => coversSeq(each, seq)))
      context.damaged.add(key);
    return { manifest, tombstone: await readOrMarkDamaged(context, getTombstoneKey(node, seq), Tombstone) };
  };
  // A backup expires in the copy only once a newer one is whole there, so that a failed copy never leaves it empty.
  const countDamage = () => context.damaged.size + context.damagedCopies.size;
  let postponed: Document<Tombstone> | undefined;
  for await (const backup of mapLazilyInGrowingBatches(createSeqRange(heads.ours).filter(isDue), readBackup)) {
    const { manifest } = backup;
    if (manifest === undefined) continue;
    const { seq } = manifest.value;
    const isExpired = backup.tombstone !== undefined || isExpiredThere(seq);
    const damagedBefore = countDamage();
    const absent = await copyCitedObjects(pass, SETS, manifest, isExpired);
    // Retention may have added a tombstone and removed the artifacts since the listing.
    const tombstone =
      backup.tombstone ??
      (absent.length === 0 ? undefined : await readOrMarkDamaged(context, getTombstoneKey(node, seq), Tombstone));
    for (const key of absent) if (tombstone === undefined || key.includes('/receipts/')) context.damaged.add(key);
    const wasCopied = seq <= heads.theirs;
    // A summary does not show the tombstones that have arrived since it was written.
    if (tombstone !== undefined && wasCopied && (await pass.findCopy(tombstone.key)) === undefined) {
      if (postponed !== undefined) await copySignedDocument(pass, postponed, false);
      postponed = tombstone;
    } else if (tombstone !== undefined && (!wasCopied || context.recheck !== undefined))
      await copySignedDocument(pass, tombstone, wasCopied);
    await copyClosingDocuments(pass, manifest);
    if (postponed === undefined || isExpired || tombstone !== undefined || countDamage() > damagedBefore) continue;
    await copySignedDocument(pass, postponed, false);
    postponed = undefined;
  }
  if (countDamage() > 0) await omitAcceptedLosses(context, node);
}

/** A file that was given up may stay missing or changed in both vaults, because its backup is still needed. */
async function omitAcceptedLosses({ from, damaged, damagedCopies }: BackupCopyContext, node: string): Promise<void> {
  // The check for damage verifies these statements with the config's keys.
  const trust = await resolveTrustedKeys(from, await listKeyFingerprints(from));
  for (const key of (await readAcceptedLosses(from, node, trust)).flatMap(({ lost }) => lost)) {
    damaged.delete(key);
    damagedCopies.delete(key);
  }
}

/** Like manifests, they are copied without a trusted key, and verified by their reader. */
async function copyAcceptedGaps(context: BackupCopyContext, node: string): Promise<Gap[]> {
  const records = await readAcceptedGaps({ vault: context.from, network: undefined, trust: new Map() }, node);
  for (const record of records)
    if ((await context.to.stat(record.key)) === undefined) await copyWithSignature(context, record);
  return records.map(({ value }) => value);
}

/** An interrupted copy may have left a tombstone for a number that an older vault has since given to another backup. */
async function removeLeftoverTombstone(context: BackupCopyContext, node: string, seq: number): Promise<void> {
  const key = getTombstoneKey(node, seq);
  const tombstone = await readIfIntact(context.to, key, Tombstone);
  if (tombstone === undefined) return;
  const digest = await hashObject(context.from, SETS.getKey(node, seq));
  if (digest !== undefined && digest !== tombstone.value.manifest) await removeLeftover(context, key);
}

/** Without a janitor, reports the object as damaged and resolves to false. */
async function removeLeftover({ janitor, damagedCopies }: BackupCopyContext, key: string): Promise<boolean> {
  if (janitor === undefined) damagedCopies.add(key);
  else await janitor.remove(key);
  return janitor !== undefined;
}

/** How many of a chain's copied runs are compared at each copy. */
const NEWEST_RUNS_COMPARED = 8;

/** Copies a chain's new runs, and compares the newest of those that are there. */
export async function copyChainBackups(context: BackupCopyContext, node: string, heads: LogComparison): Promise<void> {
  if (heads.ours > 0) await copyGenesis(context, node);
  const first = context.recheck === undefined ? Math.max(0, heads.theirs - NEWEST_RUNS_COMPARED) : 0;
  const pass = createPass(context, heads, `chain/${node}/`);
  const readManifest = (seq: number) => readOrMarkDamaged(context, HISTORY.getKey(node, seq), HISTORY.schema, true);
  for await (const manifest of mapLazilyInGrowingBatches(createSeqRange(heads.ours).slice(first), readManifest)) {
    if (manifest === undefined) continue;
    const { seq, slot } = manifest.value;
    for (const key of await copyCitedObjects(pass, HISTORY, manifest, false)) context.damaged.add(key);
    // The observations of the validators, which no manifest cites.
    if (seq > heads.theirs) await copyUnderPrefix(context, HISTORY.getRunsPrefix(node, slot));
    await copyClosingDocuments(pass, manifest);
  }
}

/** Damage to a genesis must not keep the blocks from being copied. `verify` reports it. */
async function copyGenesis(context: BackupCopyContext, node: string): Promise<void> {
  for await (const object of context.from.list(getGenesisPrefix(node)))
    if ((await context.to.stat(object.key)) === undefined) await copyObjectOrMarkDamaged(context, object);
}

/** Tells which backups are known to have expired in `to`. A summary saves listing all that ever did. */
async function loadExpiryTest({ to, recheck }: BackupCopyContext, node: string): Promise<(seq: number) => boolean> {
  const summary = recheck === undefined ? await readRetentionSummary(to, node) : undefined;
  const open = new Set<number>(summary?.open);
  if (summary !== undefined) return (seq) => seq <= summary.seq && !open.has(seq);
  const expired = new Set(await Array.fromAsync(to.list(getTombstonesPrefix(node)), ({ key }) => parseKeyNumber(key)));
  return (seq) => expired.has(seq);
}

async function readOrMarkDamaged<T>(
  { from, damaged }: CopyContext,
  key: string,
  schema: z.ZodType<T>,
  isRequired = false,
): Promise<Document<T> | undefined> {
  try {
    const document = await readDocument(from, key, schema);
    if (document === undefined && isRequired) damaged.add(key);
    return document;
  } catch (error) {
    if (!(error instanceof NotADocument)) throw error;
    damaged.add(key);
    return undefined;
  }
}

/** The copy of one log. */
interface Pass extends BackupCopyContext {
  readonly heads: LogComparison;
  /** Looks an object up in `to`, as it was when its folder was first listed. */
  readonly findCopy: (key: string) => Promise<StoredObject | undefined>;
  /** Chunks that several backups share are handled once. */
  readonly visited: Set<string>;
}

function createPass(context: BackupCopyContext, heads: LogComparison, nodePrefix: string): Pass {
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
async function copyCitedObjects<M extends Manifest | ChainManifest>(
  pass: Pass,
  log: ManifestLog<M>,
  { value }: Document<M>,
  isExpired: boolean,
): Promise<string[]> {
  const { node, seq, slot } = value;
  const isFirstCitedHere = (key: string) =>
    seq > pass.heads.theirs && (!key.includes('/pieces/') || key.includes(`/${slot}/`));
  const copiedManifest = seq <= pass.heads.theirs ? await pass.findCopy(log.getKey(node, seq)) : undefined;
  const absent: string[] = [];
  for (const cited of await listCitedObjects(pass.from, value, isExpired)) {
    pass.signal.throwIfAborted();
    if (pass.visited.has(cited.key)) continue;
    const copy = await pass.findCopy(cited.key);
    const isThere = copy !== undefined && !(isFirstCitedHere(cited.key) && (await removeIfLeftover(pass, cited, copy)));
    if (isThere) await compareCopy(pass, cited, copy, copiedManifest);
    else if (!(await copyObjectOrMarkDamaged(pass, { size: 0, ...cited }, cited.sha256))) absent.push(cited.key);
    if (cited.key.includes('/pieces/') && absent.at(-1) !== cited.key) pass.visited.add(cited.key);
  }
  return absent;
}

/**
 * A file that arrived without its manifest may be of another backup: a vault that comes back from an older image uses
 * the same keys again, often for files of the same size. Resolves to true if the key is free now.
 */
async function removeIfLeftover(pass: Pass, cited: CitedObject, copy: StoredObject): Promise<boolean> {
  const readsBytes = copy.size < (pass.large?.atLeast ?? Infinity);
  if (!(await hasChanged(pass.to, cited, copy, readsBytes, pass.signal))) return false;
  return removeLeftover(pass, cited.key);
}

async function compareCopy(pass: Pass, cited: CitedObject, copy: StoredObject, manifest: StoredObject | undefined) {
  // Where large objects bypass this process, it has no time to read them either.
  const isSuspect =
    manifest !== undefined && wasWrittenAfter(copy, manifest) && copy.size < (pass.large?.atLeast ?? Infinity);
  const readsBytes = (pass.recheck === 'documents' && cited.size === undefined) || isSuspect;
  if (await hasChanged(pass.to, cited, copy, readsBytes, pass.signal)) pass.damagedCopies.add(cited.key);
}

/** The leases come last, because one that says "sealed" needs its manifest. */
async function copyClosingDocuments(pass: Pass, manifest: Document<Manifest | ChainManifest>): Promise<void> {
  const { node, seq, slot } = manifest.value;
  await copySignedDocument(pass, manifest, seq <= pass.heads.theirs);
  if (seq >= pass.heads.theirs) await copyUnderPrefix(pass, getLeasesPrefix(node, slot));
}

/** Copies a manifest or tombstone with its signature. One that was copied before is put back or compared. */
async function copySignedDocument(
  pass: Pass,
  document: Document<{ readonly signer: string }>,
  wasCopied: boolean,
): Promise<void> {
  pass.signal.throwIfAborted();
  const { key, sha256 } = document;
  const signatureKey = getSignatureKey(key, sha256);
  const copy = wasCopied ? await pass.findCopy(key) : undefined;
  if (copy !== undefined && pass.recheck === undefined) return;
  if (copy === undefined || (await pass.findCopy(signatureKey)) === undefined)
    return copyWithSignature(pass, document).catch(async (error: unknown) => {
      if (!(error instanceof CopiesDiffer && (await hasEquivalentTombstone(pass.to, document)))) throw error;
    });
  if (pass.recheck !== 'documents') return;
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

/** Copies the objects under a prefix that `to` lacks. One that has another size there is added to `differing`. */
export async function copyUnderPrefix(
  context: BackupCopyContext,
  prefix: string,
  isWanted: (key: string) => boolean = () => true,
): Promise<void> {
  let copies: Map<string, StoredObject> | undefined;
  for await (const object of context.from.list(prefix)) {
    context.signal.throwIfAborted();
    if (!isWanted(object.key)) continue;
    copies ??= await listByKey(context.to, prefix);
    const copy = copies.get(object.key);
    if (copy === undefined) await copyObjectOrMarkDamaged(context, object);
    else if (copy.size !== object.size && (await doCopiesDiffer(context, object.key)))
      context.differing.add(object.key);
  }
}
