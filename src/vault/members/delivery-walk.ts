import pLimit, { type LimitFunction } from 'p-limit';
import type { ChainManifest } from '../../core/chain/chain.ts';
import { otherHistory, unseenHistory } from '../../core/members/delivery.ts';
import type { MemberFault } from '../../core/members/members.ts';
import type { Clock } from '../../core/ports.ts';
import type { Vault } from '../../core/vault.ts';
import { HISTORY } from '../chain/history.ts';
import type { Document } from '../documents.ts';
import { chainManifestKey, type PlaceMark, placeKey } from '../layout.ts';
import { readSealed } from '../links.ts';
import { nodesIn } from '../manifests.ts';
import { type DeliveryUnit, isDamage, refuseOther, trustItems, unitsAfter } from './deliverables.ts';
import { hasDeliveredTo, placeOf } from './deliveries.ts';
import type { MemberShare } from './member-share.ts';
import { findNewerCopy } from './newer-copy.ts';

/** Limits for one delivery. */
export interface DeliverBounds {
  /** Most objects for a member. */
  readonly objects?: number;
  /** No new object is started after this time. */
  readonly until?: Date;
  /** Files to store at once, of one or several manifests. Default: 4. */
  readonly atOnce?: number;
}

interface WalkPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Enough to keep a network or a disk busy, and little to repeat after an interruption. */
const FILES_AT_ONCE = 4;

interface Walk extends WalkPorts {
  readonly share: MemberShare;
  readonly isFull: () => boolean;
  /** Signers whose keys the member has. */
  readonly trusted: Set<string>;
  readonly atOnce: number;
}

/**
 * Stores what a member lacks, chain by chain. A damaged chain is delivered up to the damage, and does not stop the
 * others: resolves to the errors. Rejects with the vault's errors, or the reason of `signal`.
 */
export async function walk(ports: WalkPorts, share: MemberShare, bounds: DeliverBounds): Promise<unknown[]> {
  const isFull = () =>
    (bounds.until !== undefined && ports.clock.now() >= bounds.until) || share.count >= (bounds.objects ?? Infinity);
  const damages: unknown[] = [];
  const orDamaged = (work: Promise<void>) =>
    work.catch((error: unknown) => {
      if (!isDamage(error)) throw error;
      damages.push(error);
    });
  const walking: Walk = { ...ports, share, isFull, trusted: new Set(), atOnce: bounds.atOnce ?? FILES_AT_ONCE };
  await orDamaged(share.isNew ? refuseOtherHistory(walking) : refuseNewerCopy(walking));
  await orDamaged(sendTrust(walking));
  // With damaged keys, members could verify nothing.
  if (damages.length > 0) return damages;
  for (const node of await nodesIn(ports.vault, 'chain')) {
    if (share.goesOn && share.wants(node)) await orDamaged(walkChain(walking, node));
    await share.closed;
    ports.signal.throwIfAborted();
    if (isFull()) break;
  }
  return damages;
}

/** Stops the first delivery to a place that another vault has filled, as before a network was deployed again. */
async function refuseOtherHistory({ vault, share }: Walk): Promise<void> {
  // This also finds out whether the store answers at all.
  const reads = await share.mayRead();
  if (!share.goesOn) return;
  const fault = reads ? await seenHistory(vault, share) : await unseenHistoryAt(vault, share);
  if (fault !== undefined && share.goesOn) share.refuse(fault);
}

/** Stops a delivery from a vault that was set back together with its receipts. Reads only before a new manifest. */
async function refuseNewerCopy({ vault, share }: Walk): Promise<void> {
  if (share.member.check?.reads !== true) return;
  for (const node of await nodesIn(vault, 'chain')) {
    const next = chainManifestKey(node, (share.cursors[node]?.seq ?? 0) + 1);
    if (!share.goesOn || !share.wants(node) || (await vault.stat(next)) === undefined) continue;
    const fault = await findNewerCopy(vault, share, node);
    if (fault !== undefined && share.goesOn) share.refuse(fault);
  }
}

/** Compares the first manifests, then the newest. Undefined if the place has none, or only ours. */
async function seenHistory(vault: Vault, share: MemberShare): Promise<MemberFault | undefined> {
  for (const node of await nodesIn(vault, 'chain')) {
    const first = share.wants(node) ? await firstManifest(vault, node) : undefined;
    if (first === undefined) continue;
    if (await share.hasOther(first)) return otherHistory(share.url, first.key);
    const fault = await findNewerCopy(vault, share, node);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/**
 * Every vault stores the format first, and only one can: so whoever is second learns it without the right to read. The
 * vault remembers that it has begun, because after an interruption, or beside another delivery, the format there is its
 * own.
 */
async function unseenHistoryAt(vault: Vault, share: MemberShare): Promise<MemberFault | undefined> {
  const { url, member } = share;
  if (await hasDeliveredTo(vault, member.member, url)) return undefined;
  const keyOf = (what: PlaceMark) => placeKey(member.member, placeOf(url), what);
  const mark = (what: PlaceMark) => vault.putOnce(keyOf(what), Buffer.from('{}'));
  const isFirst = await mark('begun');
  const wasOther = !isFirst && (await vault.stat(keyOf('other'))) !== undefined;
  if (!isFirst && !wasOther) {
    await mark('again');
    return undefined;
  }
  for await (const format of trustItems(vault)) {
    const stored = await share.put({ ...format, asClaim: true });
    if (stored === undefined || stored.outcome === 'written') return undefined;
    if (!wasOther && (await vault.stat(keyOf('again'))) !== undefined) return undefined;
    await mark('other');
    return unseenHistory(url);
  }
  return undefined;
}

/** Undefined also for a damaged one: its delivery reports that. */
async function firstManifest(vault: Vault, node: string): Promise<Document<ChainManifest> | undefined> {
  try {
    return await readSealed(vault, HISTORY, node, 1);
  } catch (error) {
    if (isDamage(error)) return undefined;
    throw error;
  }
}

/**
 * Delivers one chain. Most manifests add one file, so several are sent at once. Each is sealed at the member after the
 * one before it. Rejects with the damage it meets, after sealing everything before it.
 */
async function walkChain(walking: Walk, node: string): Promise<void> {
  const { vault, share, isFull, trusted, atOnce } = walking;
  const limit = pLimit(atOnce);
  const underWay: { readonly unit: DeliveryUnit; readonly sent: Promise<boolean> }[] = [];
  const failures: unknown[] = [];
  const closeFirst = async (): Promise<void> => {
    const first = underWay.shift();
    // `close` does not seal a unit after one that failed.
    if (first !== undefined) await closeUnit(walking, first.unit, first.sent).catch((error) => failures.push(error));
  };
  try {
    const [cursor, reach] = [share.cursors[node], share.reach(node)];
    // The member has manifests already, and gets their chain files now: check that the manifests are the same.
    if (cursor !== undefined && cursor.seq !== reach?.seq) await refuseOther(vault, node, cursor);
    for await (const unit of unitsAfter(vault, node, reach)) {
      // A new signer's key must arrive before what it signs.
      if (!trusted.has(unit.signer)) await sendTrust(walking);
      trusted.add(unit.signer);
      const sent = sendUnit(walking, unit, limit);
      // `closeFirst` handles a rejection later.
      sent.catch(() => {});
      underWay.push({ unit, sent });
      if (underWay.length >= atOnce) await closeFirst();
      if (isFull() || failures.length > 0 || !share.goesOn) break;
    }
  } catch (error) {
    failures.push(error);
  }
  while (underWay.length > 0) await closeFirst();
  if (failures.length > 0) throw failures[0];
}

/** Seals a unit at the member after its other objects were sent. */
async function closeUnit({ signal, share }: Walk, unit: DeliveryUnit, sent: Promise<boolean>): Promise<void> {
  const isWhole = await sent;
  signal.throwIfAborted();
  // The unit before may still be closing.
  await share.closed;
  if (isWhole && share.goesOn) share.close(unit);
}

async function sendTrust({ vault, share, trusted }: Walk): Promise<void> {
  for await (const item of trustItems(vault)) {
    await share.put(item);
    const [, signer] = /^keys\/([0-9a-f]{64})\.pem$/.exec(item.key) ?? [];
    if (signer !== undefined) trusted.add(signer);
  }
}

/** Sends a unit without its seals. Resolves to false if it was not sent completely. */
async function sendUnit({ share, isFull }: Walk, unit: DeliveryUnit, limit: LimitFunction): Promise<boolean> {
  share.begin(unit);
  const items = unit.items.filter(({ kind }) => kind !== 'seal');
  const results = await Promise.allSettled(
    items.map((item) =>
      limit(async () => {
        if (isFull()) return !share.lacks(item);
        await share.put(item);
        return true;
      }),
    ),
  );
  const failed = results.find(({ status }) => status === 'rejected');
  if (failed?.status === 'rejected') throw failed.reason;
  return results.every((result) => result.status === 'fulfilled' && result.value);
}
