import pLimit from 'p-limit';
import { type Destination, MemberRefused, MemberUnavailable, toMemberFault } from '#core/members/delivery.ts';
import {
  type CheckReport,
  isAwaited,
  isDeliveryDue,
  isDestinationCheckDue,
  isSuspendedForMissingDisk,
  type Member,
  MemberActRefused,
  type MemberFault,
} from '#core/members/members.ts';
import { toInstant } from '#core/names.ts';
import { formatCount } from '#core/text/format-count.ts';
import { ColdObject } from '#core/vault.ts';
import { isDamageError } from './deliverables.ts';
import {
  compareTamperedFiles,
  type DeliveredCopy,
  type Inspection,
  listLostFileFaults,
  readDeliveredFiles,
} from './inspect-copy.ts';
import { type RegistryPorts, updateMember } from './members.ts';

export interface CheckPorts extends RegistryPorts {
  readonly openDestination: (member: Member) => Destination;
  readonly signal?: AbortSignal;
  /** Called only while a check is slow. */
  readonly onProgress?: (message: string) => void;
}

/**
 * Tests a member's destination by using it, looks for every delivered file if it may, and records the result. Rejects
 * with `MemberUnavailable`, with the reason of `signal`, with `MemberActRefused` if another destination was registered
 * meanwhile, or with the error of a receipt that cannot be read.
 */
export const runDestinationCheck = (ports: CheckPorts, member: Member): Promise<Member> =>
  inspectWithProgress(ports, member, async (inspection) => {
    const { destination, signal } = inspection;
    const faults = [...(await destination.check(signal))];
    const reads = faults.length === 0 && (await probeReadAccess(destination, faults, signal));

    // Taken before the receipts are read, so that the check covers every receipt that is older.
    const at = toInstant(ports.clock.now());
    const record = async ({ comparedKeys = [], ...found }: Findings) => {
      signal.throwIfAborted();
      const action = { what: 'check', since: member.since, report: { at, ...found }, comparedKeys } as const;
      return (await updateMember(ports, member.member, action)).value;
    };
    if (!reads) return record({ faults, reads });

    const files = await readDeliveredFiles(ports.vault, member).catch(async (error: unknown) => {
      // Otherwise the check would stay due, and an old receipt would stop all later deliveries.
      if (isDamageError(error) || error instanceof ColdObject) await record({ faults });
      throw error;
    });
    return record(await inspectFiles(inspection, { vault: ports.vault, member, files }));
  });

type Findings = Omit<CheckReport, 'at'> & { readonly comparedKeys?: readonly string[] };

async function inspectFiles(inspection: Inspection, copy: DeliveredCopy): Promise<Findings> {
  try {
    const lost = await listLostFileFaults(inspection, copy.files);
    const { comparedKeys, faults: tampered } = await compareTamperedFiles(inspection, copy);

    // A bucket gives the same answer for a missing file as for a permission that was withdrawn meanwhile.
    const reliesOnAbsence = lost.length + comparedKeys.length > 0;
    if (reliesOnAbsence && (await inspection.destination.mayRead?.(inspection.signal)) !== true)
      return { faults: [], reads: false };
    return { faults: [...tampered, ...lost], reads: true, comparedKeys };
  } catch (error) {
    if (!(error instanceof MemberRefused)) throw error;
    return { faults: [error.fault], reads: false };
  }
}

const PROGRESS_INTERVAL_MS = 3000;

/** Opens the member's destination for `work`, and reports how far it is. */
export async function inspectWithProgress<T>(
  { openDestination, onProgress, signal = AbortSignal.any([]) }: CheckPorts,
  member: Member,
  work: (inspection: Inspection) => Promise<T>,
): Promise<T> {
  const destination = openDestination(member);
  let progress = `waiting for ${destination.url} to answer`;
  let reported = '';
  const onFile = (count: number, total: number) => {
    progress = `${count} of ${formatCount(total, 'file')} checked`;
  };
  const report = () => {
    if (progress !== reported) onProgress?.(`Checking ${member.member}: ${progress}`);
    reported = progress;
  };

  const timer = setInterval(report, PROGRESS_INTERVAL_MS).unref();
  try {
    return await work({ destination, signal, onFile });
  } catch (error) {
    // A cancelled check says nothing about the member.
    signal.throwIfAborted();
    throw error;
  } finally {
    clearInterval(timer);
  }
}

/** Tests whether the destination can be read. If the member's store refuses the request, appends to `faults`. */
async function probeReadAccess(destination: Destination, faults: MemberFault[], signal: AbortSignal): Promise<boolean> {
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
 * Like `runDestinationCheck`, for a check that a person has asked for. If the store does not answer, that is recorded
 * before this rejects, and the check stays due: the last passed one must not stand for the present.
 */
export async function runRequestedCheck(ports: CheckPorts, member: Member): Promise<Member> {
  try {
    return await runDestinationCheck(ports, member);
  } catch (error) {
    if (!(error instanceof MemberUnavailable)) throw error;
    const asked = (await updateMember(ports, member.member, { what: 'ask' })).value;
    if (asked.state !== 'suspended')
      await updateMember(ports, member.member, { what: 'degrade', since: member.since, fault: toMemberFault(error) });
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
