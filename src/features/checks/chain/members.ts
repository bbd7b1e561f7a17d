import type { Config } from '#config/schema.ts';
import { assignNodes, type CheckFinding, toUnknownFinding, toWarnFinding } from '#core/checks/results.ts';
import { checkMemberDeliveries, toUnreadableMemberFinding } from '#vault/checks/members.ts';
import { isMemberDisabled } from '../../members/disabled.ts';
import { listUnregisteredMembers } from '../../members/overview.ts';
import type { VaultReads } from '../vault-reads.ts';

export async function checkMembers(
  { readMembersOverview, now }: VaultReads,
  config: Config | undefined,
): Promise<CheckFinding[]> {
  const overview = await readMembersOverview();
  const { statuses, unreadable, warnings } = overview;
  const damaged = unreadable.map(toUnreadableMemberFinding);
  const behind = statuses
    .filter(({ member }) => config === undefined || !isMemberDisabled(config, member))
    .flatMap((status) => checkMemberDeliveries(status, now));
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
