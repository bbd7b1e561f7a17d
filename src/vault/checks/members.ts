import type { AlarmName } from '#core/alarms/alarms.ts';
import { type CheckFinding, type CheckInfo, toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { evaluateMemberAlarms } from '#core/members/alarms.ts';
import { isInvitationOverdue, MANUAL_SUSPENSION_FAULT, type Member, type MemberFault } from '#core/members/members.ts';
import type { MemberSummary } from '../members/status.ts';

/** On AWS, the delivery workflow measures the same. */
export const MEMBERS_CHECK: CheckInfo = { id: 'members', title: 'members', needs: 'vault' };

interface UnreadableMember {
  readonly id: string;
  readonly fault: Pick<MemberFault, 'name' | 'message' | 'remedy'>;
}

export const toUnreadableMemberFinding = ({ id, fault }: UnreadableMember): CheckFinding => ({
  ...toFailFinding('MEMBER_UNREADABLE', `${id}: ${fault.message}`, fault.remedy),
  subject: id,
  alarm: 'MEMBER_SUSPENDED',
  occurrence: fault.name,
});

const toInvitationFinding = ({ member: id, at }: Member): CheckFinding => ({
  ...toWarnFinding(
    'INVITATION_OPEN',
    `${id} has no copy: its invitation has been open since ${at.slice(0, 10)}`,
    `Ask it to deploy the file that \`ledgerhold members invite ${id}\` prints. If it will not join, run \`ledgerhold members remove ${id}\`.`,
  ),
  subject: id,
  alarm: 'BACKFILL_STALLED',
  occurrence: 'INVITATION_OPEN',
});

/** A member's fault is the member's to mend, so it raises an alarm, but is only a warning. */
export function checkMemberDeliveries({ member, chains, lastReceiptAt }: MemberSummary, now: Date): CheckFinding[] {
  const { member: id, fault } = member;
  const resume = `\`ledgerhold members resume ${id}\` to deliver again.`;
  // Somebody chose that, so it raises no alarm. But it must not be forgotten.
  if (fault?.name === MANUAL_SUSPENSION_FAULT) {
    const obstacle = member.check?.faults[0];
    const text = `${id} is suspended, and gets nothing: ${fault.message}`;
    const remedy =
      obstacle === undefined ? `Run ${resume}` : `${obstacle.message}. ${obstacle.remedy} Then run ${resume}`;
    return [{ ...toWarnFinding('MEMBER_SUSPENDED', text, remedy), subject: id }];
  }
  if (isInvitationOverdue(member, now)) return [toInvitationFinding(member)];

  const behindSince = chains.map((chain) => chain.behindSince);
  const cure = fault?.remedy ?? `Run \`ledgerhold deliver --member ${id}\`.`;
  const remedy = member.state === 'suspended' ? `${cure} Then run ${resume}` : cure;
  const alarms = evaluateMemberAlarms({ ...member, lastReceiptAt, behindSince }, now);
  const about = { subject: id, occurrence: fault?.name ?? '' };
  return Object.entries(alarms).flatMap(([alarm, text]): CheckFinding[] =>
    text === undefined
      ? []
      : [{ ...toWarnFinding('DELIVERY_BEHIND', `${id}: ${text}`, remedy), ...about, alarm: alarm as AlarmName }],
  );
}
