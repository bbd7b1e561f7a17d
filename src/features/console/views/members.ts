import { isMemberDisabled } from '../../members/disabled.ts';
import { listUnregisteredMembers, readMembersOverview } from '../../members/overview.ts';
import type { ViewData } from '../contract.ts';
import { toProblem } from '../service.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';

export async function readMembersView(reader: VaultReader): Promise<ViewData<'members'>> {
  const { ctx, configured, vault } = reader;
  const overview = await readMembersOverview(vault);
  const { statuses, unreadable, warnings } = overview;
  const unregistered = listUnregisteredMembers(configured?.config, overview);
  return {
    members: statuses.map(({ member, chains, ...status }) => ({
      ...status,
      ...member,
      isTarget: member.environmentBackupTarget,
      isDisabled: configured !== undefined && isMemberDisabled(configured.config, member),
      // A member that has left is owed nothing.
      behind: member.state === 'left' ? [] : chains,
      receiptsCommand: ctx.formatCommand(['members', 'receipts', member.member, '--out', 'receipts']),
    })),
    unreadable: unreadable.map(({ id, fault }) => ({ member: id, problem: toProblem(fault) })),
    warnings: [
      ...warnings,
      ...unregistered.map(
        ({ id }) => `${id} is in the config, but not registered: \`${ctx.formatCommand(['members', 'add', id])}\``,
      ),
    ],
    command: configured === undefined ? formatVaultCommand(reader, 'status') : ctx.formatCommand(['members', 'list']),
  };
}
