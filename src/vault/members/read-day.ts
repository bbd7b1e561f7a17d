import { createHash } from 'node:crypto';
import {
  createMissingAtMemberFault,
  createTamperedFault,
  type Delivered,
  type Destination,
  MemberRefused,
} from '#core/members/delivery.ts';
import type { Member } from '#core/members/members.ts';
import { getReadBackDayIndex, READ_BACK_DAYS, type ReadBackPosition } from '#core/members/read-back.ts';
import { toInstant } from '#core/names.ts';
import { ColdObject } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readCurrentRegistrationReceipts } from './deliveries.ts';
import type { DeliveryPorts } from './delivery-walk.ts';
import { findNewestDocumentSeq, RECEIPTS } from './documents.ts';
import type { NewestReadBacks, ReadBackResult } from './read-backs.ts';

export interface ReadBounds {
  /** Maximum bytes to read back in one run. The rest is read next time; an object larger than this is never read. */
  readonly bytes: number;
  /** No new object is started after this time. */
  readonly until?: Date;
}

/** An object to read today, as the receipts describe it. */
interface DueObject extends Pick<Delivered, 'key' | 'size' | 'sha256'> {
  /** Number of receipts since the last read-back that report the object as already present (outcome `there`). */
  unproven: number;
}

/** Most objects are small documents: waiting for answers takes longer than reading. */
const READ_CONCURRENCY = 8;

/** The member to read from, and the position in its read-back cycle. */
interface ReadBackJob {
  readonly member: Member;
  readonly destination: Destination;
  readonly place: ReadBackPosition;
  readonly backs: NewestReadBacks;
}

export interface ReadBackDayOutcome {
  readonly read: ReadBackResult;
  /** The error that ended the reading early. */
  readonly error?: unknown;
  readonly shouldRecord: boolean;
}

/** Reads a day's objects in key order, within the `remaining` limits. Skips objects over `maxObjectBytes` bytes. */
export async function readBackObjectsOfDay(
  ports: DeliveryPorts,
  job: ReadBackJob,
  remaining: ReadBounds,
  maxObjectBytes: number,
): Promise<ReadBackDayOutcome> {
  const { receipts, due } = await listDueObjects(ports, job);
  const read = { objects: 0, bytes: 0, unread: 0, newlyProven: 0, after: job.place.after };
  const buildResult = (isDayComplete: boolean, fault: ReadBackResult['fault'] = null): ReadBackResult => ({
    destination: job.destination.url,
    at: toInstant(ports.clock.now()),
    day: job.place.day,
    receipts,
    whole: isDayComplete,
    fault,
    ...read,
  });
  for (let at = 0; at < due.length;) {
    ports.signal.throwIfAborted();
    const batch = takeLeadingObjectsWithinBudget(
      due.slice(at, at + READ_CONCURRENCY),
      remaining.bytes - read.bytes,
      maxObjectBytes,
    );
    const late = remaining.until !== undefined && ports.clock.now() >= remaining.until;
    if (late || batch.length === 0) return { read: buildResult(false), shouldRecord: true };
    const reads = batch.map(async (each) => {
      if (each.size <= maxObjectBytes) await verifyMemberObject(job.destination, each, ports.signal);
    });
    for (const [n, end] of (await Promise.allSettled(reads)).entries()) {
      const each = batch[n] as DueObject;
      // A member may archive its copy. That is no fault.
      const isCold = end.status === 'rejected' && Object(end.reason).cause instanceof ColdObject;
      if (end.status === 'rejected' && !isCold) {
        const error: unknown = end.reason;
        const fault = error instanceof MemberRefused ? { name: error.fault.name, key: each.key } : null;
        return { read: buildResult(false, fault), error, shouldRecord: fault !== null || read.objects > 0 };
      }
      tallyObject(read, each, isCold || each.size > maxObjectBytes);
    }
    at += batch.length;
  }
  return { read: buildResult(true), shouldRecord: true };
}

type Counts = Pick<ReadBackResult, 'objects' | 'bytes' | 'unread' | 'newlyProven' | 'after'>;

function tallyObject(
  counts: { -readonly [Key in keyof Counts]: Counts[Key] },
  { key, size, unproven }: DueObject,
  isUnread: boolean,
): void {
  counts.after = key;
  if (isUnread) {
    counts.unread += 1;
    return;
  }
  counts.objects += 1;
  counts.bytes += size;
  counts.newlyProven += unproven;
}

/** Returns the leading objects that fit into the byte budget. Objects over `maxObjectBytes` count as 0 bytes. */
function takeLeadingObjectsWithinBudget(
  due: readonly DueObject[],
  budgetBytes: number,
  maxObjectBytes: number,
): readonly DueObject[] {
  let sum = 0;
  const full = due.findIndex(({ size }) => size <= maxObjectBytes && (sum += size) > budgetBytes);
  return full === -1 ? due : due.slice(0, full);
}

/** Lists the member's objects that the read-back cycle assigns to this day, skipping those already read. */
async function listDueObjects({ vault }: DeliveryPorts, { member, place, backs }: ReadBackJob) {
  const byKey = new Map<string, DueObject>();
  const seen = backs.newest?.upTo[place.day % READ_BACK_DAYS] ?? 0;
  const receipts = place.receipts ?? (await findNewestDocumentSeq(vault, RECEIPTS, member.member));
  for await (const { value } of readCurrentRegistrationReceipts(vault, member, receipts)) {
    for (const { key, size, sha256: digest, outcome } of value.delivered) {
      if (key <= place.after || getReadBackDayIndex(sha256(Buffer.from(key))) !== place.day % READ_BACK_DAYS) continue;
      const known = byKey.get(key) ?? { key, size, sha256: digest, unproven: 0 };
      if (outcome === 'there' && value.seq > seen) known.unproven += 1;
      byKey.set(key, known);
    }
  }
  const due = [...byKey.values()].toSorted((a, b) => (a.key < b.key ? -1 : 1));
  return { receipts, due };
}

/** The member no longer allows reading. This is not a fault; the next check records it. */
export class ReadsTakenBack extends Error {
  override readonly name = 'ReadsTakenBack';
}

async function verifyMemberObject(
  destination: Destination,
  { key, size, sha256: digest }: DueObject,
  signal: AbortSignal,
): Promise<void> {
  const chunks = await destination.read?.(key, signal);
  if (chunks === undefined) {
    if ((await destination.mayRead?.(signal)) !== true) throw new ReadsTakenBack();
    throw new MemberRefused(createMissingAtMemberFault(destination.url, key));
  }
  const hash = createHash('sha256');
  let length = 0;
  for await (const chunk of chunks) {
    length += chunk.length;
    // A larger file is wrong in any case, so do not read it to its end.
    if (length > size) break;
    hash.update(chunk);
  }
  if (length !== size || hash.digest('hex') !== digest)
    throw new MemberRefused(createTamperedFault(destination.url, key));
}
