import { memberAlarms } from '../../src/core/members/alarms.ts';
import { furthestBehind, type MeasuredMember, type MemberFigures } from '../../src/core/members/gauges.ts';
import { isCheckDue, isDue, type Member, type MemberId } from '../../src/core/members/members.ts';
import { pagesOf } from '../../src/core/members/pages.ts';
import { grantsReads, isReadBackDue } from '../../src/core/members/read-back.ts';
import type { Clock, Gauges, Journal } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { isDamage } from '../../src/vault/members/deliverables.ts';
import { readMember, readMembers } from '../../src/vault/members/members.ts';
import { type MemberStanding, memberStandings } from '../../src/vault/members/status.ts';
import type { listMembers } from './contract.ts';

export interface ListMembersPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly journal: Journal;
  readonly gauges: Gauges;
  readonly network: string;
  /** Whether the config has switched this member off. Default: no member is off. */
  readonly isOff?: (member: Member) => boolean;
  /** Whether the delivery on AWS serves this member. Others are counted in the metrics, but never listed. */
  readonly serves: (member: Member) => boolean;
  /** Members that an execution serves now. */
  readonly atWork: () => Promise<ReadonlySet<string>>;
  readonly wait: (milliseconds: number) => Promise<void>;
}

/**
 * An execution looks for new files shortly before it ends, and its end is visible only some seconds later. So an
 * execution that still runs after this pause will look again.
 */
const ENDING_MS = 10_000;

export async function run(
  _: InputOf<typeof listMembers>,
  ports: ListMembersPorts,
): Promise<OutputOf<typeof listMembers>> {
  const { vault, clock, journal, serves, atWork } = ports;
  const { members: all, unreadable } = await readMembers(vault);
  const members = all.filter(({ value }) => ports.isOff?.(value) !== true);
  const { statuses, damaged } = await memberStandings(
    vault,
    members.map(({ value }) => value),
    (node, error) => journal.failure('unreadable', { node }, error),
  );
  // Members whose receipts cannot be read count as suspended, and do not stop the others.
  const unknown = [...unreadable, ...damaged];
  for (const { id, fault } of unknown) journal.failure('unreadable', { member: id }, fault);
  const [busy, now] = [await atWork(), clock.now()];
  const counts = { MEMBER_SUSPENDED: unknown.length, MEMBER_LAGS: 0, BACKFILL_STALLED: 0 };
  const measured: MeasuredMember[] = [];
  for (const { member, chains, lastReceiptAt, totals, progress } of statuses) {
    const { member: id, environmentBackupTarget } = member;
    measured.push({ member: id, environmentBackupTarget, chains, totals, progress });
    const behindSince = chains.map((chain) => chain.behindSince);
    const alarms = memberAlarms({ ...member, lastReceiptAt, behindSince }, now);
    for (const name of Object.keys(counts) as (keyof typeof counts)[]) {
      if (alarms[name] === undefined) continue;
      counts[name] += 1;
      journal.note('member', { member: id, alarm: name, why: member.fault?.name ?? '' });
    }
  }
  writeCounts(ports, counts);
  for (const figures of furthestBehind(measured, now)) writeFigures(ports, figures);
  const served = statuses.filter(({ member }) => serves(member));
  const wanting = served.filter((status) => isLacking(status, now)).map(({ member }) => member.member);
  const ended = await justEnded(
    wanting.filter((id) => busy.has(id)),
    ports,
  );
  const lacking = [...wanting.filter((id) => !busy.has(id)), ...(await stillLacking(ended, ports, now))];
  return { ...pagesOf(lacking), members: members.length };
}

function isLacking({ member, chains, readBack }: MemberStanding, now: Date): boolean {
  const toProve = grantsReads(member) && isReadBackDue(readBack ?? undefined, now);
  // A degraded member is tried again even if it lacks nothing. Otherwise it would stay degraded until the next seal.
  const lacks = member.state === 'degraded' || chains.some(({ manifests }) => manifests > 0) || toProve;
  return (lacks && isDue(member, now)) || isCheckDue(member, now);
}

/** Members whose execution has just ended. It may have missed the newest files. */
async function justEnded(members: readonly MemberId[], { atWork, wait }: ListMembersPorts): Promise<MemberId[]> {
  if (members.length === 0) return [];
  await wait(ENDING_MS);
  const still = await atWork();
  return members.filter((member) => !still.has(member));
}

/** Those that still lack something. New damage is counted at the next look. */
async function stillLacking(
  ids: readonly MemberId[],
  { vault, serves }: ListMembersPorts,
  now: Date,
): Promise<MemberId[]> {
  const read = (id: MemberId) =>
    readMember(vault, id).catch((error: unknown) => {
      if (!isDamage(error)) throw error;
      return undefined;
    });
  const members = (await Promise.all(ids.map(read))).flatMap((found) => found?.value ?? []).filter(serves);
  const { statuses } = await memberStandings(vault, members, () => {});
  return statuses.filter((status) => isLacking(status, now)).map(({ member }) => member.member);
}

function writeCounts({ gauges, network }: ListMembersPorts, counts: Readonly<Record<string, number>>): void {
  gauges.set('MembersSuspended', counts['MEMBER_SUSPENDED'] ?? 0, { network });
  gauges.set('MembersLagging', counts['MEMBER_LAGS'] ?? 0, { network });
  gauges.set('BackfillsStalled', counts['BACKFILL_STALLED'] ?? 0, { network });
}

function writeFigures({ gauges, network }: ListMembersPorts, { member, ...figures }: MemberFigures): void {
  const of = { network, member };
  gauges.set('MemberLag', figures.lagSeconds, of);
  gauges.set('MemberLagBlocks', figures.lagBlocks, of);
  gauges.set('MemberFiles', figures.files, of);
  gauges.set('MemberBytes', figures.bytes, of);
  gauges.set('MemberProgress', figures.percent, of);
}
