import { findStoppingFault } from '#core/members/alarms.ts';
import {
  isAwaited,
  isDeliveryDue,
  isDestinationCheckDue,
  type Member,
  MemberActRefused,
} from '#core/members/members.ts';
import type { Gauges, Journal } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { checkMemberOrMarkDegraded } from '#vault/members/check.ts';
import { type DeliverPorts, deliverToMembers } from '#vault/members/deliver.ts';
import { isDamageError } from '#vault/members/deliverables.ts';
import { readMember, readMembers, readMemberVersions, wasChangedByOthers } from '#vault/members/members.ts';
import { readBackMemberFiles } from '#vault/members/read-back-member.ts';
import { readChainHeads, readMemberSummary } from '#vault/members/status.ts';
import type { deliverMember } from './contract.ts';

export interface DeliverMemberPorts extends Omit<DeliverPorts, 'signal'> {
  readonly journal: Journal;
  readonly gauges?: Gauges;
  /** Whether this workflow delivers to the member. The destination may have changed since the member was listed. */
  readonly serves: (member: Member) => boolean;
  /** Milliseconds after which no new object copy starts. */
  readonly timeBudgetMs: number;
}

/** S3 copies server-side, so concurrency is cheap. This value stays below S3's request limit per prefix. */
const COPY_CONCURRENCY = 32;

export async function run(
  { member: id }: InputOf<typeof deliverMember>,
  ports: DeliverMemberPorts,
): Promise<OutputOf<typeof deliverMember>> {
  const found = (await readMember(ports.vault, id))?.value;
  if (found === undefined || !ports.serves(found)) return { outcome: 'off', more: false, objects: 0 };
  // The check of a large copy uses a part of the time.
  const until = new Date(ports.clock.now().getTime() + ports.timeBudgetMs);
  const shouldCheck = isAwaited(found) || isDestinationCheckDue(found, ports.clock.now());
  const member = shouldCheck ? await checkMemberDestination(ports, found) : found;
  if (typeof member === 'string') return { outcome: member, more: member === 'off', objects: 0 };
  if (findStoppingFault(found) === undefined && findStoppingFault(member) !== undefined)
    await reportSuspension(ports, id);
  const work = { ...ports, signal: AbortSignal.any([]) };
  const { outcome, objects, damages } = await deliverFiles(work, member, until);
  // A damaged chain does not stop the others. The execution fails at the end, after all valid files were delivered
  // and read back.
  const shouldContinue = damages.length === 0 || (objects > 0 && ports.clock.now() >= until);
  if (outcome === 'more' && shouldContinue) return { outcome, more: true, objects };
  const shouldReadBack = outcome === 'whole' || outcome === 'more';
  const mayBeStale = shouldReadBack
    ? await readBackIfAllowed(work, member, until)
    : outcome === 'off' || (await wasChangedByOthers(ports, id, found.n));
  if (damages.length > 0) throw damages[0];
  return { outcome, more: mayBeStale && (await isCheckOrDeliveryDue(ports, id)), objects };
}

/** MEMBER_SUSPENDED pages for the first suspension. While it is raised, only this gauge can page for another. */
async function reportSuspension(ports: DeliverMemberPorts, member: string): Promise<void> {
  ports.journal.note('suspended', { member });
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an unknown state pages, which is the safe side
  const isFurther = await wasAlarmRaised(ports, member).catch(() => true);
  if (isFurther) ports.gauges?.set('NewSuspensions', 1, { network: ports.network });
}

/** The alarm takes the maximum of an hour, and the members are counted hourly, so it outlasts a repair by this much. */
const ALARM_LAG_MS = 2 * 3_600_000;

/** Whether another member is suspended, or any suspension has only just ended. */
async function wasAlarmRaised({ vault, clock }: DeliverMemberPorts, id: string): Promise<boolean> {
  const { members, unreadable } = await readMembers(vault);
  const isRecent = ({ at }: Member) => clock.now().getTime() - Date.parse(at) < ALARM_LAG_MS;
  for (const { value } of members) {
    if (value.member !== id && findStoppingFault(value) !== undefined) return true;
    let wasStopped = false;
    for (const { value: version } of isRecent(value) ? await readMemberVersions(vault, value.member) : []) {
      const isStopped = findStoppingFault(version) !== undefined;
      if (wasStopped && !isStopped && isRecent(version)) return true;
      wasStopped = isStopped;
    }
  }
  return unreadable.length > 0;
}

/**
 * Whether new work has appeared for the member. No other execution starts for a member while the current execution
 * runs, so it must check again before it ends.
 */
async function isCheckOrDeliveryDue({ vault, clock }: DeliverMemberPorts, memberId: string): Promise<boolean> {
  const member = (await readMember(vault, memberId))?.value;
  if (member === undefined) return false;
  if (isDestinationCheckDue(member, clock.now())) return true;
  if (!isDeliveryDue(member, clock.now())) return false;
  // The empty callback ignores damaged chain histories, because this Lambda call has already logged them.
  const { chains } = await readMemberSummary(vault, member, await readChainHeads(vault, () => {}));
  return chains.some(({ manifests }) => manifests > 0);
}

/** Returns the delivery's outcome and any damage found in the vault. Other operator-side errors are thrown. */
async function deliverFiles(ports: DeliverPorts & DeliverMemberPorts, member: Member, deadline: Date) {
  const { results, failures } = await deliverToMembers(ports, [member], {
    until: deadline,
    concurrency: COPY_CONCURRENCY,
  });
  const [end] = results;
  if (end?.outcome === 'suspended' && member.state !== 'suspended') await reportSuspension(ports, member.member);
  const internalErrors = failures.filter((error) => end === undefined || !isDamageError(error));
  if (internalErrors.length > 0) throw internalErrors[0];
  if (end === undefined) throw new TypeError('a delivery to one member has one end');
  const { outcome, objects, fault } = end;
  const about = { member: member.member };
  ports.journal.note('delivered', { ...about, outcome, objects, ...(fault && { fault: fault.name }) });
  for (const error of failures) ports.journal.failure('damaged', about, error);
  return { outcome, objects, damages: failures };
}

/** A Lambda reads and hashes this many bytes in about two minutes. */
const MAX_READ_BACK_BYTES = 8 * 2 ** 30;

/**
 * Reads delivered files back if the member allows it. Resolves to whether the registry or the history may have changed
 * since the delivery read them.
 */
async function readBackIfAllowed(
  ports: DeliverPorts & DeliverMemberPorts,
  member: Member,
  deadline: Date,
): Promise<boolean> {
  const now = (await readMember(ports.vault, member.member))?.value;
  if (now === undefined) return false;
  const { outcome, objects, bytes, fault } = await readBackMemberFiles(ports, now, {
    bytes: MAX_READ_BACK_BYTES,
    until: deadline,
  });
  if (outcome === 'suspended') await reportSuspension(ports, member.member);
  if (outcome === 'idle') return now.n !== member.n;
  const about = { member: member.member, outcome, objects, bytes };
  ports.journal.note('read back', { ...about, ...(fault && { fault: fault.name }) });
  return true;
}

/**
 * Returns the updated member, or `failed` if its storage is unreachable (recorded in the registry and retried in an
 * hour), or `off` if the member has left or registered again (the next call reads the new entry).
 */
async function checkMemberDestination(
  ports: DeliverMemberPorts,
  registeredMember: Member,
): Promise<Member | 'failed' | 'off'> {
  try {
    const { member, unanswered } = await checkMemberOrMarkDegraded(ports, registeredMember);
    if (unanswered === undefined) return member;
    ports.journal.failure('not checked', { member: member.member }, unanswered);
    return 'failed';
  } catch (error) {
    if (error instanceof MemberActRefused) return 'off';
    throw error;
  }
}
