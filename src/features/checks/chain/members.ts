import type { Config } from '../../../config/schema.ts';
import type { AlarmName } from '../../../core/alarms/alarms.ts';
import {
  assignNodes,
  type CheckFinding,
  type CheckInfo,
  toFailFinding,
  toUnknownFinding,
  toWarnFinding,
} from '../../../core/checks/results.ts';
import { evaluateMemberAlarms } from '../../../core/members/alarms.ts';
import { isInvitationOverdue, MANUAL_SUSPENSION_FAULT, type Member } from '../../../core/members/members.ts';
import { isMemberDisabled } from '../../members/disabled.ts';
import { listUnregisteredMembers } from '../../members/overview.ts';
import type { VaultReads } from '../vault-reads.ts';

/** On AWS, the delivery workflow measures the same. */
export const MEMBERS_CHECK: CheckInfo = { id: 'members', title: 'members', needs: 'vault' };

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
export async function checkMembers(
  { readMembersOverview, now }: VaultReads,
  config: Config | undefined,
): Promise<CheckFinding[]> {
  const overview = await readMembersOverview();
  const { statuses, unreadable, warnings } = overview;
  const damaged = unreadable.map(
    ({ id, fault }): CheckFinding => ({
      ...toFailFinding('MEMBER_UNREADABLE', `${id}: ${fault.message}`, fault.remedy),
      subject: id,
      alarm: 'MEMBER_SUSPENDED',
      occurrence: fault.name,
    }),
  );
  const behind = statuses.flatMap(({ member, chains, lastReceiptAt }) => {
    if (config !== undefined && isMemberDisabled(config, member)) return [];
    const { member: id, fault } = member;
    const resume = `\`ledgerhold members resume ${id}\` to deliver again.`;
    // Somebody chose that, so it raises no alarm. But it must not be forgotten.
    if (fault?.name === MANUAL_SUSPENSION_FAULT)
      return [
        {
          ...toWarnFinding(
            'MEMBER_SUSPENDED',
            `${id} is suspended, and gets nothing: ${fault.message}`,
            `Run ${resume}`,
          ),
          subject: id,
        },
      ];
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
  });
  const unknown = warnings.map((text) => toUnknownFinding('DELIVERY_UNKNOWN', text, 'Run `ledgerhold verify --all`.'));
  const unregistered = listUnregisteredMembers(config, overview)
    .filter(({ enabled }) => enabled)
    .map((listed) => ({
      ...toWarnFinding(
        'MEMBER_UNREGISTERED',
        `${listed.id} gets nothing: it is in the config, but not registered`,
        'account' in listed && listed.bucket === undefined && listed.endpoint === undefined
          ? `Send it the file that \`ledgerhold members invite ${listed.id}\` prints.`
          : `Run \`ledgerhold members add ${listed.id}\`.`,
      ),
      subject: listed.id,
    }));
  // A member may have the name of a node.
  return assignNodes([], [...damaged, ...behind, ...unregistered, ...unknown]);
}
