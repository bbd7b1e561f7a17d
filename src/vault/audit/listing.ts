/** The complete listing of a vault. It keeps only what is expected and what is wrong, however many versions there are. */

import { AUDITS_PREFIX, type AuditProgress, type Loss } from '#core/audit/audit.ts';
import { ignoreError } from '#core/errors.ts';
import { ColdObject, type KeyHistory } from '#core/vault.ts';
import {
  findReplacement,
  getVersionTime,
  hashVersion,
  hasSameEtag,
  isPutBack,
  listKeyHistories,
} from '../access/versions.ts';
import { parseKeyNumber } from '../layout/layout.ts';
import { isKeyOfKind, parseKey } from '../layout/parse-key.ts';
import type { ExpectedFile, ExpectedNode } from './backups.ts';
import { addToTally, isPermanentKey } from './logs.ts';
import type { AuditRequest } from './request.ts';

export interface Listing extends AuditRequest {
  readonly nodes: readonly ExpectedNode[];
  /** Whether Ledgerhold, a person's decision or a lifecycle rule explains the loss of a record. */
  readonly isExplained: (loss: Loss) => boolean;
}

/** Only the earliest losses of records are kept: they date an attack. */
export const MAX_LOSSES = 500;
export const keepEarliest = (losses: readonly Loss[]): Loss[] =>
  losses.toSorted((a, b) => (a.changedAt ?? Infinity) - (b.changedAt ?? Infinity) || 0).slice(0, MAX_LOSSES);

/** Each call lists at least this many keys, so that an audit always advances. */
const MIN_KEYS = 1000;

/** Continues a listing. After the `deadline`, in milliseconds, it stops, and the result's `after` is not empty. */
export async function continueListing(listing: Listing, from: AuditProgress, deadline: number): Promise<AuditProgress> {
  const { vault, nodes, previous, clock, signal } = listing;
  const files = nodes.flatMap(({ backups }) => backups.flatMap((backup) => backup.files));
  const unseen = new Map(files.filter(({ key }) => key > from.after).map((file) => [file.key, file]));
  const logs = new Map(Object.entries(structuredClone(from.logs)));
  const faults = [...from.faults];
  let { losses, seenUntil } = structuredClone(from);
  let after = '';
  let count = 0;
  for await (const history of listKeyHistories(vault, '', from.after)) {
    signal?.throwIfAborted();
    const { key, versions } = history;
    const [current] = versions;
    seenUntil = Math.max(seenUntil, getVersionTime(current));
    if (current?.isDeleteMarker === false && isPermanentKey(key)) addToTally(logs, previous?.logs ?? {}, current);
    const file = unseen.get(key);
    unseen.delete(key);
    if (file !== undefined) faults.push(...(await checkFile(listing, file, history, from.settledUntil)));
    if (file?.sha256 === undefined && versions.length > 1)
      losses.push(...(await checkRecord(listing, history, from.settledUntil)));
    if (losses.length > 2 * MAX_LOSSES) losses = keepEarliest(losses);
    if (++count < MIN_KEYS || clock.now().getTime() < deadline) continue;
    after = key;
    break;
  }
  for (const key of unseen.keys()) if (after === '' || key < after) faults.push({ code: 'FILE_MISSING', key });
  return { ...from, after, seenUntil, losses, faults, logs: Object.fromEntries(logs) };
}

/** Compares a file with its manifest. Reads it only if it was written again, with the right size and another ETag. */
async function checkFile(listing: Listing, file: ExpectedFile, history: KeyHistory, settledUntil = 0): Promise<Loss[]> {
  const { vault, previous, readsOnlyDocuments } = listing;
  const { key, size, sha256 } = file;
  const [current, earlier] = history.versions;
  const replaced = findReplacement(history, settledUntil);
  const changedAt = replaced?.at ?? (earlier && getVersionTime(current));
  if (current === undefined || current.isDeleteMarker) return [{ code: 'FILE_MISSING', key, changedAt }];
  const changed: Loss[] = [{ code: 'FILE_CHANGED', key, changedAt }];
  if (file.isUnreadable === true || (size !== undefined && size !== current.size)) return changed;
  const isRewritten = replaced?.originals.every((original) => hasSameEtag(original, current)) === false;
  const isInDoubt = isRewritten || previous?.losses.some((loss) => loss.key === key && loss.code === 'FILE_CHANGED');
  const isReadable = current.isArchived !== true && (readsOnlyDocuments !== true || key.endsWith('.json'));
  if (isInDoubt !== true || !isReadable || sha256 === undefined || vault.versions === undefined) return [];

  const isWhole = await hashVersion(vault.versions, current).then((found) => found === sha256, ignoreError(ColdObject));
  return isWhole === false ? changed : [];
}

/** Compares a record with its earlier versions. A first listing looks only for kept backups, and for deleted audits. */
async function checkRecord(listing: Listing, history: KeyHistory, settledUntil: number | undefined): Promise<Loss[]> {
  const { vault, nodes, acceptedUntil, readsOnlyDocuments } = listing;
  const { key } = history;
  if (!isPermanentKey(key) || vault.versions === undefined) return [];
  const isWatched = settledUntil !== undefined || key.startsWith(AUDITS_PREFIX) || isKeptManifest(nodes, key);
  const replaced = isWatched ? findReplacement(history, Math.max(settledUntil ?? 0, acceptedUntil)) : undefined;
  if (replaced === undefined) return [];
  const { current, originals, at } = replaced;
  const loss: Loss = { code: current.isDeleteMarker ? 'RECORD_MISSING' : 'RECORD_CHANGED', key, changedAt: at };
  const mayRead = current.isArchived !== true && (readsOnlyDocuments !== true || !/\.(html|rlp)[^/]*$/.test(key));
  const hasOldSize = !current.isDeleteMarker && originals.some(({ size }) => size === current.size);
  if (listing.isExplained(loss) || (hasOldSize && !mayRead)) return [];

  // A cold version of the same size cannot be compared, which proves no loss.
  const isBack = await isPutBack(vault.versions, replaced).catch(ignoreError(ColdObject));
  return (isBack ?? hasOldSize) ? [] : [loss];
}

function isKeptManifest(nodes: readonly ExpectedNode[], key: string): boolean {
  const { folder: kind, owner: name } = parseKey(key);
  const seq = isKeyOfKind(key, 'manifest') ? parseKeyNumber(key) : undefined;
  return seq !== undefined && !nodes.some((node) => node.kind === kind && node.name === name && node.expired.has(seq));
}
