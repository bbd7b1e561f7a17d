/** Which backups a vault should have, and the files that they need. */

import { type Audit, hasNumber } from '#core/audit/audit.ts';
import type { ChainManifest } from '#core/chain/chain.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import { coversSeq } from '#core/sets/gap.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ColdObject, type StoredObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listCitedObjects } from '../files/cited-objects.ts';
import { getSignatureKey, getTombstonesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { type Document, readDocument, UnknownFormat } from '../logs/documents.ts';
import { readAcceptedGaps } from '../logs/gaps.ts';
import { getManifestLog } from '../logs/manifest-log.ts';
import type { AuditRequest } from './request.ts';
import { NONE_WATCHED, readWatchedBackups, type WatchedBackups } from './watched.ts';

/** A node whose manifests are searched. */
export interface NodeLog {
  readonly name: string;
  readonly kind: 'sets' | 'chain';
}

/** An object that a backup needs. `isUnreadable`: a manifest that is missing or damaged. */
export interface ExpectedFile {
  readonly key: string;
  readonly size?: number;
  readonly sha256?: string;
  readonly isUnreadable?: true;
}

export interface ExpectedBackup {
  readonly seq: number;
  readonly manifest?: Manifest | undefined;
  readonly files: readonly ExpectedFile[];
}

export interface ExpectedNode extends NodeLog {
  readonly head: number;
  /** Oldest first. */
  readonly backups: readonly ExpectedBackup[];
  /** The numbers with a tombstone. Nothing has verified these yet. */
  readonly expired: ReadonlySet<number>;
  readonly watched: WatchedBackups;
  readonly isInAcceptedGap: (seq: number) => boolean;
  /** What the last audit remembers of the node. */
  readonly before: Audit['nodes'][string] | undefined;
  /** The numbers of its manifests. */
  readonly listedSeqs: readonly number[];
  /** The last audit saw manifests, and none that is here now is as old as that audit. */
  readonly isRewritten: boolean;
}

/** A single stray manifest may have an arbitrarily high number. */
const MAX_MISSING_MANIFESTS = 1000;

async function listByNumber(vault: Vault, prefix: string): Promise<Map<number, Omit<StoredObject, 'key'>>> {
  const listed = new Map<number, Omit<StoredObject, 'key'>>();
  for await (const { key, ...object } of vault.list(prefix)) listed.set(parseKeyNumber(key) ?? 0, object);
  listed.delete(0);
  return listed;
}

/**
 * Reads the manifests of the backups that are kept, new, or were stored at the audit before. Call it before the vault is
 * listed: a manifest is written after its files, so a backup that is being written is no loss.
 */
export async function readExpectedNode(request: AuditRequest, node: NodeLog): Promise<ExpectedNode> {
  const { vault, firstVault, role, previous, trust } = request;
  const prefix = getManifestLog(node).getPrefix(node.name);
  const before = previous?.nodes[prefix];
  const listed = await listByNumber(vault, prefix);
  const withTombstones = node.kind === 'sets' ? [vault, firstVault ?? []].flat() : [];
  const tombstones = await mapConcurrent(withTombstones, (each) => listByNumber(each, getTombstonesPrefix(node.name)));
  const expired = new Set(tombstones.flatMap((each) => [...each.keys()]));
  const head = [...listed.keys()].at(-1) ?? 0;
  const watched = expired.size === 0 ? NONE_WATCHED : await readWatchedBackups(request, node.name, before?.stored);

  const missing: number[] = [];
  const last = Math.max(head, before?.head ?? 0, before?.stored.at(-1)?.[1] ?? 0);
  for (let seq = 1; seq <= last && missing.length < MAX_MISSING_MANIFESTS; seq += 1)
    if (!listed.has(seq)) missing.push(seq);
  const gaps =
    missing.length === 0
      ? []
      : await readAcceptedGaps({ vault: firstVault ?? vault, network: undefined, trust }, node.name);
  const hasReturnedSince = (seq: number, at: string) =>
    role === 'first' && hasNumber(before?.stored, seq) && Date.parse(at) < Date.parse(previous?.completedAt ?? '');
  const isInAcceptedGap = (seq: number) =>
    gaps.some(({ value }) => coversSeq(value, seq) && !hasReturnedSince(seq, value.at));

  const isDue = (seq: number): boolean => {
    if (listed.get(seq)?.isArchived === true || (!listed.has(seq) && isInAcceptedGap(seq))) return false;
    if (hasNumber(before?.stored, seq)) return true;

    // A chain's older files never expire, so the memory of its log covers them.
    const isNew = seq > (before?.head ?? 0);
    if (node.kind === 'chain') return isNew;

    const isStillToBeCopied = role !== 'first' && isNew && seq > head;
    if (isStillToBeCopied) return false;
    if (!expired.has(seq) || watched.heldSince.has(seq) || watched.givenUp.has(seq)) return true;

    // An expired backup is read once: its tombstone may be forged, and a second vault may still have its files.
    const isFirstAuditOfFirstVault = before === undefined && role === 'first';
    return isNew && !isFirstAuditOfFirstVault;
  };

  const seqs = [...listed.keys(), ...missing].filter(isDue).sort((a, b) => a - b);
  const backups = await mapConcurrent(seqs, (seq) => readExpectedBackup(request, node, seq));

  const hasOnlyNewDates = [...listed.values()].every(
    ({ modifiedAt }) => modifiedAt.getTime() > (previous?.seenUntil ?? 0),
  );
  const isRewritten = (before?.head ?? 0) > 0 && hasOnlyNewDates;

  return {
    ...node,
    head,
    backups,
    expired,
    watched,
    isInAcceptedGap,
    before,
    listedSeqs: [...listed.keys()],
    isRewritten,
  };
}

async function readExpectedBackup(request: AuditRequest, node: NodeLog, seq: number): Promise<ExpectedBackup> {
  const { vault, firstVault, signal } = request;
  signal?.throwIfAborted();
  const { getKey, schema } = getManifestLog(node);
  const key = getKey(node.name, seq);
  const read = (from: Vault) => readDocument(from, key, schema).catch(ignoreViolation);
  const toSetManifest = (found: Document<Manifest | ChainManifest> | undefined) =>
    found !== undefined && 'components' in found.value ? found.value : undefined;
  const readFiles = async (): Promise<ExpectedBackup> => {
    const own = await read(vault);
    const found = own ?? (firstVault && (await read(firstVault)));
    const cited = found === undefined ? [] : await listCitedObjects(vault, found.value);
    const seal: ExpectedFile = own ? { key: getSignatureKey(key, own.sha256) } : { key, isUnreadable: true };
    return { seq, manifest: toSetManifest(found), files: [seal, ...cited] };
  };
  // The manifest of a newer release is no damage, and neither is a cold document.
  return (await readFiles().catch(ignoreError(UnknownFormat)).catch(ignoreError(ColdObject))) ?? { seq, files: [] };
}
