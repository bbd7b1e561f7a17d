import type * as z from 'zod';
import { parseExpiryCauses } from '#core/decision/keep-reasons.ts';
import { coversSeq, type Gap } from '#core/sets/gap.ts';
import { Tombstone } from '#core/sets/manifest.ts';
import { ColdObject } from '#core/vault.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { createSeqRange } from '../access/concurrency.ts';
import { hashObject } from '../files/cited-objects.ts';
import { getGenesisPrefix, getTombstoneKey, getTombstonesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { type Document, NotADocument, readDocument, readIfIntact } from '../logs/documents.ts';
import { readAcceptedGaps } from '../logs/gaps.ts';
import { HISTORY, SETS } from '../logs/manifest-log.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '../logs/trust.ts';
import type { LogComparison } from '../members/compare-logs.ts';
import { readAcceptedLosses } from '../sets/accepted-losses.ts';
import { readRetentionSummary } from '../sets/summary.ts';
import { prepareBackups } from './copy-ahead.ts';
import { type CopyContext, copyObjectOrMarkDamaged, copyWithSignature, skipIfCold } from './copy-object.ts';
import {
  type BackupCopyContext,
  type BackupToCopy,
  type CopyPass,
  copyCitedObjects,
  copyClosingDocuments,
  copySignedDocument,
  createPass,
  hasArrivedWhole,
  removeLeftover,
} from './copy-pass.ts';

/** Copies a node's new backups and tombstones, and compares the backups that are kept. Resolves to whether each is whole there. */
export async function copySetBackups(
  context: BackupCopyContext,
  node: string,
  heads: LogComparison,
): Promise<Map<number, boolean>> {
  const whole = new Map<number, boolean>();
  if (heads.ours === 0) return whole;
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
    const tombstone = await readOrMarkDamaged(context, getTombstoneKey(node, seq), Tombstone);
    return manifest && { manifest, tombstone, isExpired: tombstone !== undefined || isExpiredThere(seq) };
  };
  // A backup expires in the copy only once a newer one is whole there, so that a failed copy never leaves it empty.
  const countDamage = () => context.damaged.size + context.damagedCopies.size + (context.cold?.length ?? 0);
  let postponed: Document<Tombstone> | undefined;
  for await (const backup of prepareBackups(
    pass,
    SETS,
    createSeqRange(heads.ours).filter(isDue),
    skipColdBackups(pass, readBackup),
  )) {
    const { manifest, isExpired } = backup;
    const { seq } = manifest.value;
    const damagedBefore = countDamage();
    const absent = await copyCitedObjects(pass, backup);
    // Retention may have added a tombstone and removed the artifacts since the listing.
    const tombstone =
      backup.tombstone ??
      (absent.length === 0 ? undefined : await readOrMarkDamaged(context, getTombstoneKey(node, seq), Tombstone));
    for (const key of absent) if (tombstone === undefined || isKeyOfKind(key, 'receipt')) context.damaged.add(key);
    const wasCopied = seq <= heads.theirs;
    // A summary does not show the tombstones that have arrived since it was written.
    if (tombstone !== undefined && wasCopied && (await pass.findCopy(tombstone.key)) === undefined) {
      if (postponed !== undefined) await copySignedDocument(pass, postponed, false);
      postponed = tombstone;
    } else if (tombstone !== undefined && (!wasCopied || context.recheck !== undefined))
      await copySignedDocument(pass, tombstone, wasCopied);
    await copyClosingDocuments(pass, backup);
    if (!isExpired) noteCopyCondition(whole, context, backup, absent);
    if (postponed === undefined || isExpired || tombstone !== undefined || countDamage() > damagedBefore) continue;
    await copySignedDocument(pass, postponed, false);
    postponed = undefined;
  }
  // No newer backup will come for a node whose backups a person has removed.
  if (postponed !== undefined && parseExpiryCauses(postponed.value).isForgotten)
    await copySignedDocument(pass, postponed, false);
  if (context.damaged.size + context.damagedCopies.size > 0) await omitAcceptedLosses(context, node);

  return whole;
}

/** A cold manifest or tombstone needs a thaw only if the copy lacks it. */
function skipColdBackups<T>(
  pass: CopyPass,
  read: (seq: number) => Promise<T>,
): (seq: number) => Promise<T | undefined> {
  return (seq) =>
    read(seq).catch(async (error: unknown) => {
      const isCopied = error instanceof ColdObject && (await pass.findCopy(error.key)) !== undefined;
      return isCopied ? undefined : skipIfCold(pass, error);
    });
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

/** How many of a chain's copied runs are compared at each copy. */
const NEWEST_RUNS_COMPARED = 8;

/** Copies a chain's new runs, and compares the newest of those that are there. */
export async function copyChainBackups(context: BackupCopyContext, node: string, heads: LogComparison): Promise<void> {
  if (heads.ours > 0) await copyGenesis(context, node);
  const first = context.recheck === undefined ? Math.max(0, heads.theirs - NEWEST_RUNS_COMPARED) : 0;
  const pass = createPass(context, heads, `chain/${node}/`);
  const readRun = async (seq: number) => {
    const manifest = await readOrMarkDamaged(context, HISTORY.getKey(node, seq), HISTORY.schema, true);
    return manifest && { manifest, isExpired: false };
  };

  for await (const run of prepareBackups(
    pass,
    HISTORY,
    createSeqRange(heads.ours).slice(first),
    skipColdBackups(pass, readRun),
  )) {
    for (const key of await copyCitedObjects(pass, run)) context.damaged.add(key);
    await copyClosingDocuments(pass, run);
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

/** A fault of the original, or a cold file, says nothing about the copy. */
function noteCopyCondition(
  whole: Map<number, boolean>,
  context: BackupCopyContext,
  backup: BackupToCopy,
  absent: readonly string[],
): void {
  const { manifest, cited } = backup;
  const isCopyDamaged = [manifest, ...cited].some(({ key }) => context.damagedCopies.has(key));

  if (isCopyDamaged) whole.set(manifest.value.seq, false);
  else if (absent.length === 0 && hasArrivedWhole(context, backup)) whole.set(manifest.value.seq, true);
}
