import pLimit from 'p-limit';
import {
  createMissingAtMemberFault,
  type Destination,
  MemberRefused,
  MemberUnavailable,
  toMemberFault,
} from '#core/members/delivery.ts';
import {
  isAwaited,
  isDeliveryDue,
  isDestinationCheckDue,
  isSuspendedForMissingDisk,
  type Member,
  MemberActRefused,
  type MemberFault,
} from '#core/members/members.ts';
import { toInstant } from '#core/names.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readCurrentRegistrationReceipts } from './deliveries.ts';
import { findNewestDocumentSeq, RECEIPTS } from './documents.ts';
import { type RegistryPorts, updateMember } from './members.ts';

export interface CheckPorts extends RegistryPorts {
  readonly openDestination: (member: Member) => Destination;
  readonly signal?: AbortSignal;
}

/**
 * Tests a member's destination by using it, and records the result. Rejects with `MemberUnavailable`, with the reason
 * of `signal`, or with `MemberActRefused` if another destination was registered meanwhile.
 */
export async function runDestinationCheck(
  ports: CheckPorts,
  member: Member,
  { looksForFiles = false } = {},
): Promise<Member> {
  const destination = ports.openDestination(member);
  const faults = [...(await destination.check(ports.signal))];
  const reads = faults.length === 0 && (await probeReadAccess(destination, faults, ports.signal));
  if (looksForFiles && reads) faults.push(...(await listLostFileFaults(ports, member)));

  const at = toInstant(ports.clock.now());
  const report = { at, faults, reads };
  return (await updateMember(ports, member.member, { what: 'check', since: member.since, report })).value;
}

/** Looks for every object that the receipts list. One fault is enough, because delivering again finds all. */
async function listLostFileFaults(ports: CheckPorts, member: Member): Promise<MemberFault[]> {
  if (member.destination?.kind === 'bucket') return [];

  const newest = await findNewestDocumentSeq(ports.vault, RECEIPTS, member.member);
  const keys = new Set<string>();
  for await (const { value } of readCurrentRegistrationReceipts(ports.vault, member, newest))
    for (const { key } of value.delivered) keys.add(key);

  const loss = await findLostFile(ports, member, [...keys]);
  if (loss instanceof MemberUnavailable) throw loss;
  return loss === undefined ? [] : [loss.fault];
}

/** Tests whether the destination can be read. If the member's store refuses the request, appends to `faults`. */
async function probeReadAccess(
  destination: Destination,
  faults: MemberFault[],
  signal = AbortSignal.any([]),
): Promise<boolean> {
  try {
    return (await destination.mayRead?.(signal)) === true;
  } catch (error) {
    if (!(error instanceof MemberRefused)) throw error;
    faults.push(error.fault);
    return false;
  }
}

/**
 * Like `runDestinationCheck`, for checks that are repeated: if the store does not answer, the member becomes degraded. This is
 * recorded once for each try, and not for a suspended member. Resolves to the member after the check. Rejects with
 * `MemberActRefused`.
 */
export async function checkMemberOrMarkDegraded(
  ports: CheckPorts,
  member: Member,
): Promise<{ readonly member: Member; readonly unanswered?: MemberUnavailable }> {
  try {
    return { member: await runDestinationCheck(ports, member) };
  } catch (error) {
    if (!(error instanceof MemberUnavailable)) throw error;
    const isAlreadyRecorded = member.state === 'degraded' && !isDeliveryDue(member, ports.clock.now());
    if (isAlreadyRecorded || member.state === 'suspended') return { member, unanswered: error };
    const action = { what: 'degrade', since: member.since, fault: toMemberFault(error) } as const;
    return { member: (await updateMember(ports, member.member, action)).value, unanswered: error };
  }
}

/**
 * Like `runDestinationCheck`, for a check that a person has asked for. It also looks for the delivered files. If the store
 * does not answer, that is recorded before this rejects, and the check stays due: the last passed one must not stand for the present.
 */
export async function runRequestedCheck(ports: CheckPorts, member: Member): Promise<Member> {
  try {
    return await runDestinationCheck(ports, member, { looksForFiles: true });
  } catch (error) {
    if (!(error instanceof MemberUnavailable)) throw error;
    const asked = (await updateMember(ports, member.member, { what: 'ask' })).value;
    if (asked.state !== 'suspended')
      await updateMember(ports, member.member, { what: 'degrade', since: member.since, fault: toMemberFault(error) });
    throw error;
  }
}

/**
 * A delivery shows nothing about the files that were sent before it. This looks for them in a folder or store.
 * Resolves to the error that a write would have thrown, or to undefined if they are there.
 */
export async function findLostFile(
  { openDestination, signal }: CheckPorts,
  member: Member,
  deliveredKeys: readonly string[],
): Promise<MemberRefused | MemberUnavailable | undefined> {
  if (member.destination?.kind === 'bucket') return undefined;

  const destination = openDestination(member);
  const assertPresent = async (key: string) => {
    // The bytes stay unread, because a member may archive its copy.
    const bytes = await destination.read?.(key, signal ?? AbortSignal.any([]));
    if (bytes === undefined) throw new MemberRefused(createMissingAtMemberFault(destination.url, key));
  };
  try {
    await mapConcurrent(deliveredKeys, assertPresent);
    return undefined;
  } catch (error) {
    if (error instanceof MemberRefused || error instanceof MemberUnavailable) return error;
    throw error;
  }
}

/** Checks again a member whose disk was missing, if the disk is back. Records nothing while it is missing. */
export async function recheckMemberIfDiskReturned(ports: CheckPorts, member: Member): Promise<void> {
  if (!isSuspendedForMissingDisk(member)) return;
  const faults = await ports.openDestination(member).check(ports.signal);
  if (faults.length === 0) await runDestinationCheck(ports, member);
}

const CHECK_CONCURRENCY = 16;

/**
 * Checks all destinations in use: once a week, and at once if a destination is new or awaited, somebody has asked for it,
 * or a missing disk is back. An error on our side does not stop the other checks: the first one is thrown at the end.
 */
export async function checkDueMembers(ports: CheckPorts, members: readonly Member[]): Promise<void> {
  const limit = pLimit(CHECK_CONCURRENCY);
  const now = ports.clock.now();
  const due = members.filter((member) => isAwaited(member) || isDestinationCheckDue(member, now));
  const others = members.filter((member) => !due.includes(member));
  const results = await Promise.allSettled([
    ...due.map((member) => limit(() => checkMemberOrMarkDegraded(ports, member))),
    ...others.map((member) => limit(() => recheckMemberIfDiskReturned(ports, member))),
  ]);
  const failed = results.find((each) => each.status === 'rejected' && !(each.reason instanceof MemberActRefused));
  if (failed?.status === 'rejected') throw failed.reason;
}
