import type { AlarmName } from '#core/alarms/alarms.ts';
import { getStackName } from '#core/aws/deployed-names.ts';
import { toAssessment } from '#core/checks/assessment.ts';
import { MEMBERS_SCHEDULE } from '#core/checks/messages.ts';
import { createStackSetup } from '#core/checks/remedy.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import { type MeasuredMember, type MemberMetrics, measureLaggingMembers } from '#core/members/gauges.ts';
import {
  isAwaited,
  isDeliveryDue,
  isDestinationCheckDue,
  isInvitationOverdue,
  type Member,
  type MemberId,
} from '#core/members/members.ts';
import { MAX_MEMBER_PAGES, MEMBERS_PER_PAGE, paginateMembers } from '#core/members/pages.ts';
import { allowsReadBack, isReadBackDue } from '#core/members/read-back.ts';
import type { Clock, Gauges, Journal } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { checkMemberDeliveries, MEMBERS_CHECK, toUnreadableMemberFinding } from '#vault/checks/members.ts';
import { isDamageError } from '#vault/members/deliverables.ts';
import { readMember, readMembers } from '#vault/members/members.ts';
import { type MemberSummary, readMemberSummaries } from '#vault/members/status.ts';
import type { Messenger } from '../shared/messenger.ts';
import type { listMembers } from './contract.ts';

export interface ListMembersPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly journal: Journal;
  readonly gauges: Gauges;
  readonly network: string;
  /** Whether the config disables this member. Default: none is disabled. */
  readonly isOff?: (member: Member) => boolean;
  /** Whether the AWS workflow delivers to this member. Other members are counted in the metrics, but never listed. */
  readonly serves: (member: Member) => boolean;
  /** Lists the members that have a running delivery execution. */
  readonly listBusyMembers: () => Promise<ReadonlySet<string>>;
  /** How many Lambdas the account may run at once in this Region. Default: no limit. */
  readonly fetchConcurrencyLimit?: () => Promise<number>;
  readonly wait: (milliseconds: number) => Promise<void>;
  /** If absent, problems are only logged. */
  readonly messenger?: Pick<Messenger, 'sendNewProblems'> | undefined;
  /** The stack with the config, for the commands in remedies. */
  readonly stack?: string | undefined;
}

/**
 * An execution checks for new files just before it ends, and its end becomes visible only seconds later. An execution
 * that is still running after this delay will therefore see the new files itself.
 */
const EXECUTION_END_DELAY_MS = 10_000;

/** While all slots are taken, the workflow asks again this often. */
const SLOT_WAIT_MS = 60_000;

export async function run(
  _: InputOf<typeof listMembers>,
  ports: ListMembersPorts,
): Promise<OutputOf<typeof listMembers>> {
  const { vault, clock, journal, gauges, network, serves, listBusyMembers } = ports;
  const { members: all, unreadable } = await readMembers(vault);
  const members = all.filter(({ value }) => ports.isOff?.(value) !== true);
  const { statuses, damaged } = await readMemberSummaries(
    vault,
    members.map(({ value }) => value),
    (node, error) => journal.failure('unreadable', { node }, error),
  );
  // Members whose receipts cannot be read count as suspended, and do not stop the others.
  const unknown = [...unreadable, ...damaged];
  for (const { id, fault } of unknown) journal.failure('unreadable', { member: id }, fault);
  const busy = await listBusyMembers();
  const now = clock.now();

  const problems = statuses
    .filter(({ member }) => !isAwaited(member) || isInvitationOverdue(member, now))
    .flatMap((status) => checkMemberDeliveries(status, now))
    .filter(({ alarm }) => alarm !== undefined);
  for (const { subject = '', alarm = '', occurrence = '' } of problems)
    journal.note('member', { member: subject, alarm, why: occurrence });

  const findings = [...unknown.map(toUnreadableMemberFinding), ...problems];
  const count = (name: AlarmName) => findings.filter(({ alarm }) => alarm === name).length;
  gauges.set('MembersSuspended', count('MEMBER_SUSPENDED'), { network });
  gauges.set('MembersLagging', count('MEMBER_LAGS'), { network });
  gauges.set('BackfillsStalled', count('BACKFILL_STALLED'), { network });

  const measured = statuses.filter(({ member }) => !isAwaited(member)).map(toMeasuredMember);
  for (const metrics of measureLaggingMembers(measured, now)) emitMemberGauges(ports, metrics);

  // Every gauge is out by now, so a message cannot delay or hide an alarm.
  await sendNewProblems(findings, ports);

  const served = statuses.filter(({ member }) => serves(member));
  const candidates = served.filter((status) => hasWorkDue(status, now)).map(({ member }) => member.member);
  const ended = await listMembersThatFinish(
    candidates.filter((id) => busy.has(id)),
    ports,
  );
  const pending = [...candidates.filter((id) => !busy.has(id)), ...(await listStillPendingMembers(ended, ports, now))];
  const room = Math.max(0, countDeliverySlots((await ports.fetchConcurrencyLimit?.()) ?? Infinity) - busy.size);
  const awaited = served
    .filter(({ member }) => isAwaited(member) && !candidates.includes(member.member) && !busy.has(member.member))
    .map(({ member }) => member.member);
  const spare = Math.min(room, MAX_MEMBER_PAGES * MEMBERS_PER_PAGE) - pending.length;
  const { pages, more } = paginateMembers([...pending.slice(0, room), ...takeHourlyTurn(awaited, spare, now)]);
  if (room === 0 && pending.length > 0) await ports.wait(SLOT_WAIT_MS);
  return { pages, more: more || pending.length > room, members: members.length };
}

function toMeasuredMember({ member, chains, totals, progress }: MemberSummary): MeasuredMember {
  return { member: member.member, environmentBackupTarget: member.environmentBackupTarget, chains, totals, progress };
}

/** All members share their alarms, so only this step knows when a further member has a problem. */
async function sendNewProblems(found: readonly CheckFinding[], ports: ListMembersPorts): Promise<void> {
  const { network, clock, messenger, stack = getStackName(network, { group: 1 }) } = ports;
  const now = clock.now();
  const setup = createStackSetup(stack, network);
  const results = [{ check: MEMBERS_CHECK, subject: network, checkedAt: now, findings: found }];
  const { findings } = toAssessment({ now, results, setup, skipped: [], recovery: [] });

  await messenger?.sendNewProblems({ findings, isUnchecked: () => false, network, schedule: MEMBERS_SCHEDULE, setup });
}

/** Awaited members share the spare slots. They never ask for `more`: their checks leave no record that would end it. */
function takeHourlyTurn(members: readonly MemberId[], slots: number, now: Date): MemberId[] {
  const start = (Math.floor(now.getTime() / 3_600_000) * slots) % members.length;
  return [...members.slice(start), ...members.slice(0, start)].slice(0, Math.max(0, slots));
}

/** A backfill holds a Lambda for hours, and a new account may run only 10. Backups and the watchdog need the rest. */
const countDeliverySlots = (limit: number): number => Math.max(1, Math.floor(limit / 3), limit - 100);

function hasWorkDue({ member, chains, readBack }: MemberSummary, now: Date): boolean {
  const needsReadBack = allowsReadBack(member) && isReadBackDue(readBack ?? undefined, now);
  // Retry a degraded member even if it is missing nothing. Otherwise it would stay degraded until the next seal.
  const hasWork = member.state === 'degraded' || chains.some(({ manifests }) => manifests > 0) || needsReadBack;
  return (hasWork && isDeliveryDue(member, now)) || isDestinationCheckDue(member, now);
}

/** Waits briefly, then returns the members whose execution has ended and so may have missed the newest files. */
async function listMembersThatFinish(
  members: readonly MemberId[],
  { listBusyMembers, wait }: ListMembersPorts,
): Promise<MemberId[]> {
  if (members.length === 0) return [];
  await wait(EXECUTION_END_DELAY_MS);
  const still = await listBusyMembers();
  return members.filter((member) => !still.has(member));
}

/** Reads these members again and returns those that still need a delivery. New damage is reported by the next run. */
async function listStillPendingMembers(
  ids: readonly MemberId[],
  { vault, serves }: ListMembersPorts,
  now: Date,
): Promise<MemberId[]> {
  const readMemberUnlessDamaged = (id: MemberId) =>
    readMember(vault, id).catch((error: unknown) => {
      if (!isDamageError(error)) throw error;
      return undefined;
    });
  const members = (await Promise.all(ids.map(readMemberUnlessDamaged)))
    .flatMap((found) => found?.value ?? [])
    .filter(serves);
  const { statuses } = await readMemberSummaries(vault, members, () => {});
  return statuses.filter((status) => hasWorkDue(status, now)).map(({ member }) => member.member);
}

function emitMemberGauges({ gauges, network }: ListMembersPorts, { member, ...metrics }: MemberMetrics): void {
  const of = { network, member };
  gauges.set('MemberLag', metrics.lagSeconds, of);
  gauges.set('MemberLagBlocks', metrics.lagBlocks, of);
  gauges.set('MemberFiles', metrics.files, of);
  gauges.set('MemberBytes', metrics.bytes, of);
  gauges.set('MemberProgress', metrics.percent, of);
}
