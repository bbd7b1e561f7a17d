import pLimit, { type LimitFunction } from 'p-limit';
import { createForeignHistoryFault, createUnreadableHistoryFault } from '#core/members/delivery.ts';
import type { MemberFault } from '#core/members/members.ts';
import { ColdObject, type Vault, type VaultPorts } from '#core/vault.ts';
import type { CachedView } from '../access/cached-view.ts';
import { assertThawed } from '../access/cold.ts';
import { listKeys } from '../access/listing.ts';
import {
  type DestinationMarker,
  getChainManifestKey,
  getChainPrefix,
  getDestinationMarkerKey,
  parseBlockRange,
} from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { VaultOutdated } from './compare-logs.ts';
import {
  assertManifestUnchanged,
  type DeliveryUnit,
  isDamageError,
  readDeliveryUnits,
  readGenesisDeliverables,
  readVaultMetadata,
} from './deliverables.ts';
import { hashDestinationUrl, hasReceiptForDestination } from './deliveries.ts';
import type { MemberDeliverySession } from './delivery-session.ts';
import { detectSignedManifestOnlyAtMember, type ReportComparison } from './newer-copy.ts';

/** Limits for one delivery. */
export interface DeliverBounds {
  /** Maximum number of objects per member. */
  readonly objects?: number;
  /** No new object is started after this time. */
  readonly until?: Date;
  /** Files to store at once, of one or several manifests. Default: 4. */
  readonly concurrency?: number;
}

export interface DeliveryPorts extends VaultPorts {
  readonly signal: AbortSignal;
  /** Reads a chain's documents in place of the vault, so that several members can share them. */
  readonly documents?: CachedView;
}

/** Enough to keep a network or a disk busy, and little to repeat after an interruption. */
const FILE_CONCURRENCY = 4;

interface DeliveryContext extends DeliveryPorts {
  readonly share: MemberDeliverySession;
  readonly isFull: () => boolean;
  /** Signers whose keys the member has. */
  readonly trusted: Set<string>;
  readonly concurrency: number;
}

/**
 * Stores what a member lacks, chain by chain. A chain is delivered up to a damaged or cold object, and does not stop
 * the others: resolves to the errors. Rejects with the vault's errors, or the reason of `signal`.
 */
export async function deliverChains(
  ports: DeliveryPorts,
  session: MemberDeliverySession,
  bounds: DeliverBounds,
  reportComparison?: ReportComparison,
): Promise<unknown[]> {
  const hasReachedLimit = () =>
    (bounds.until !== undefined && ports.clock.now() >= bounds.until) || session.count >= (bounds.objects ?? Infinity);
  const damages: unknown[] = [];
  const deferDamage = (work: Promise<void>) =>
    work.catch((error: unknown) => {
      if (!isDamageError(error) && !(error instanceof ColdObject)) throw error;
      damages.push(error);
    });
  const context: DeliveryContext = {
    ...ports,
    share: session,
    isFull: hasReachedLimit,
    trusted: new Set(),
    concurrency: bounds.concurrency ?? FILE_CONCURRENCY,
  };
  await deferDamage(session.isNew ? stopIfForeignHistory(context) : stopIfMemberHasNewerHistory(context));
  const here = damages.find((error) => error instanceof VaultOutdated);
  const outdated = (await reportComparison?.(here)) ?? here;
  if (outdated !== undefined) return [outdated];
  await deferDamage(sendVaultMetadata(context));
  // Stop if the public keys or other initial files are damaged: without them, the member could verify nothing.
  if (damages.length > 0) return damages;
  for (const node of await listVaultSubfolderNames(ports.vault, 'chain')) {
    if (session.isActive && session.isSubscribed(node)) await deferDamage(deliverChain(context, node));
    await session.closed;
    ports.signal.throwIfAborted();
    if (hasReachedLimit()) break;
  }
  return damages;
}

/** Stops the first delivery to a destination that another vault has filled, such as before a redeployment. */
async function stopIfForeignHistory({ vault, documents, share }: DeliveryContext): Promise<void> {
  // This also finds out whether the store answers at all.
  const reads = await share.probeReadAccessOrStop();
  if (!share.isActive) return;
  const fault = reads
    ? await detectForeignHistoryByReading(documents ?? vault, share)
    : await detectForeignHistoryByWriting(vault, share);
  if (fault !== undefined && share.isActive) share.stopAndDiscardUnrecordedObjects(fault);
}

/**
 * Rejects with `VaultOutdated` if the member has signed manifests that the vault lacks, as after the vault and its receipts
 * were restored from an older copy. That is not the member's fault, so its state stays. Checks only chains that have a manifest to deliver.
 */
async function stopIfMemberHasNewerHistory({ vault, documents, share }: DeliveryContext): Promise<void> {
  if (share.member.check?.reads !== true) return;
  for (const node of await listVaultSubfolderNames(vault, 'chain')) {
    const next = getChainManifestKey(node, (share.cursors[node]?.seq ?? 0) + 1);
    if (!share.isActive || !share.isSubscribed(node) || (await vault.stat(next)) === undefined) continue;
    const fault = await detectSignedManifestOnlyAtMember(documents ?? vault, share, node);
    if (fault instanceof VaultOutdated) throw fault;
    if (fault !== undefined && share.isActive) share.stopAndDiscardUnrecordedObjects(fault);
  }
}

/** Detects another vault's history by comparing the member's first and newest manifests with ours, for each chain. */
async function detectForeignHistoryByReading(
  vault: Vault,
  session: MemberDeliverySession,
): Promise<MemberFault | undefined> {
  for (const node of await listVaultSubfolderNames(vault, 'chain')) {
    if (!session.isSubscribed(node)) continue;
    const first = await readSealedManifest(vault, HISTORY, node, 1).catch((error: unknown) => {
      // The delivery of that chain reports the damage.
      if (!isDamageError(error)) throw error;
    });
    if (first === undefined) continue;
    if (await session.hasDifferentBytesAtDestination(first)) return createForeignHistoryFault(session.url, first.key);
    const fault = await detectSignedManifestOnlyAtMember(vault, session, node);
    if (fault instanceof VaultOutdated) throw fault;
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/**
 * Detects another vault's history without read permission. Every vault writes the format file first, and only one
 * write can succeed, so the second vault notices. Markers record that this vault has started, because after an
 * interruption, or during a concurrent delivery, the existing format file is its own.
 */
async function detectForeignHistoryByWriting(
  vault: Vault,
  session: MemberDeliverySession,
): Promise<MemberFault | undefined> {
  const { url, member } = session;
  if (await hasReceiptForDestination(vault, member.member, url)) return undefined;
  const getMarkerKey = (marker: DestinationMarker) =>
    getDestinationMarkerKey(member.member, hashDestinationUrl(url), marker);
  const writeMarker = (marker: DestinationMarker) => vault.putOnce(getMarkerKey(marker), Buffer.from('{}'));
  const isFirst = await writeMarker('begun');
  const wasOther = !isFirst && (await vault.stat(getMarkerKey('other'))) !== undefined;
  if (!isFirst && !wasOther) {
    await writeMarker('again');
    return undefined;
  }
  for await (const format of readVaultMetadata(vault)) {
    const stored = await session.uploadIfMissing({ ...format, asClaim: true });
    if (stored === undefined || stored.outcome === 'written') return undefined;
    if (!wasOther && (await vault.stat(getMarkerKey('again'))) !== undefined) return undefined;
    await writeMarker('other');
    return createUnreadableHistoryFault(url);
  }
  return undefined;
}

/**
 * Delivers one chain. Most manifests add one file, so several are sent at once. Each is sealed at the member after the
 * one before it. Rejects with the damage it meets, after sealing everything before it.
 */
async function deliverChain(context: DeliveryContext, node: string): Promise<void> {
  const { vault, documents = vault, share, isFull: hasReachedLimit, trusted, concurrency } = context;
  const limit = pLimit(concurrency);
  const inFlight: { readonly unit: DeliveryUnit; readonly sent: Promise<boolean> }[] = [];
  const failures: unknown[] = [];
  const finishOldestUnit = async (): Promise<void> => {
    const first = inFlight.shift();
    // Continuing after a failure is safe: the session never uploads a manifest whose predecessor was not delivered.
    if (first !== undefined)
      await queueManifestWhenSent(context, first.unit, first.sent).catch((error) => failures.push(error));
  };
  try {
    const cursor = share.cursors[node];
    const position = share.getDeliveredChainPosition(node);
    // The member has manifests already, and gets their chain files now: check that the manifests are the same.
    if (cursor !== undefined && cursor.seq !== position?.seq) await assertManifestUnchanged(documents, node, cursor);
    let previous: DeliveryUnit | undefined;
    for await (const unit of readDeliveryUnits(documents, node, position)) {
      // A new signer's key must arrive before what it signs.
      if (!trusted.has(unit.signer)) await sendVaultMetadata(context);
      trusted.add(unit.signer);
      // A new genesis always comes with a manifest.
      if (previous === undefined || unit.genesisKey !== previous.genesisKey) await sendGenesisVersions(context, node);
      previous = unit;
      const sent = sendUnitExceptManifest(context, unit, limit);
      // `finishOldestUnit` handles a rejection later.
      sent.catch(() => {});
      inFlight.push({ unit, sent });
      if (inFlight.length >= concurrency) await finishOldestUnit();
      if (hasReachedLimit() || failures.length > 0 || !share.isActive) break;
    }
    // A version that the vault had lost may be back.
    if (previous === undefined && position !== undefined) await sendGenesisVersions(context, node);
  } catch (error) {
    failures.push(error);
  }
  while (inFlight.length > 0) await finishOldestUnit();
  if (failures[0] instanceof ColdObject) await assertLaterFilesThawed(vault, node, failures[0].key);
  if (failures.length > 0) throw failures[0];
}

async function sendGenesisVersions({ vault, documents, share }: DeliveryContext, node: string): Promise<void> {
  const isMissing = (key: string) => share.isWantedAndMissing({ key, kind: 'document' });
  for await (const item of readGenesisDeliverables(documents ?? vault, node, isMissing))
    await share.uploadIfMissing(item);
}

/** Names all cold files that the member still needs. Otherwise each would take a thaw of its own. */
async function assertLaterFilesThawed(vault: Vault, node: string, coldKey: string): Promise<void> {
  const getFirstBlock = (key: string): number => parseBlockRange(key)?.[0] ?? 0;
  const files = (await listKeys(vault, getChainPrefix(node))).filter((key) => isKeyOfKind(key, 'chain file'));
  const later = files.filter((key) => getFirstBlock(key) >= getFirstBlock(coldKey));

  if (files.includes(coldKey)) await assertThawed(vault, later);
}

/** Waits until a unit's other objects are sent, then queues its manifest and signature. */
async function queueManifestWhenSent(
  { signal, share }: DeliveryContext,
  unit: DeliveryUnit,
  sent: Promise<boolean>,
): Promise<void> {
  const isComplete = await sent;
  signal.throwIfAborted();
  // The previous unit's manifest may still be uploading.
  await share.closed;
  if (isComplete && share.isActive) share.queueManifestUpload(unit);
}

async function sendVaultMetadata({ vault, share, trusted }: DeliveryContext): Promise<void> {
  for await (const item of readVaultMetadata(vault)) {
    await share.uploadIfMissing(item);
    const [, signer] = /^keys\/([0-9a-f]{64})\.pem$/.exec(item.key) ?? [];
    if (signer !== undefined) trusted.add(signer);
  }
}

/** Sends a unit except for its manifest and signature. Resolves to false if it was not sent completely. */
async function sendUnitExceptManifest(
  { share, isFull: hasReachedLimit }: DeliveryContext,
  unit: DeliveryUnit,
  limit: LimitFunction,
): Promise<boolean> {
  share.markDocumentsPresentIfManifestDelivered(unit);
  const items = unit.items.filter(({ kind }) => kind !== 'seal');
  const results = await Promise.allSettled(
    items.map((item) =>
      limit(async () => {
        if (hasReachedLimit()) return !share.isWantedAndMissing(item);
        await share.uploadIfMissing(item);
        return true;
      }),
    ),
  );
  const failed = results.find(({ status }) => status === 'rejected');
  if (failed?.status === 'rejected') throw failed.reason;
  return results.every((result) => result.status === 'fulfilled' && result.value);
}
