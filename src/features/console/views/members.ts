import type { Member } from '#core/members/members.ts';
import type { Standing } from '#core/members/standing.ts';
import { listUnregisteredMembers, type MembersOverview, readMembersOverview } from '../../members/overview.ts';
import { judgeMembers } from '../../members/standing.ts';
import { detectSetup } from '../../shared/advice/setup.ts';
import { createAdviceRenderer } from '../advice.ts';
import type { ViewData } from '../contract.ts';
import { toProblem } from '../service.ts';
import { formatVaultCommand, type VaultReader } from '../vault-reader.ts';

export async function readMembersView(reader: VaultReader): Promise<ViewData<'members'>> {
  const { ctx, configured, vault } = reader;
  const overview = await readMembersOverview(vault);
  const judged = await judgeMembers(configured, overview, ctx.clock.now());
  const unregistered = listUnregisteredMembers(configured?.config, overview);

  const renderAdvice = createAdviceRenderer(detectSetup(ctx));
  const withAdvice = (standing: Standing): Standing => ({
    ...standing,
    faults: standing.faults.map((fault) => ({ ...fault, remedy: renderAdvice(fault.remedy) })),
  });

  return {
    members: judged.map(({ status: { member, chains, ...status }, isDisabled, standing }) => ({
      ...status,
      ...member,
      isTarget: member.environmentBackupTarget,
      isDisabled,
      receives: describeSubscription(member),
      standing: withAdvice(standing),
      nextCommand: standing.next?.argv ? ctx.formatCommand(standing.next.argv) : null,
      behind: chains,
      receiptsCommand: ctx.formatCommand(['members', 'receipts', member.member, '--out', 'receipts']),
    })),
    candidates: listCandidates(reader, overview),
    unreadable: overview.unreadable.map(({ id, fault }) => ({ member: id, problem: toProblem(fault) })),
    warnings: [
      ...overview.warnings,
      ...unregistered.map(
        ({ id }) => `${id} is in the config, but not registered: \`${ctx.formatCommand(['members', 'add', id])}\``,
      ),
    ],
    command: configured === undefined ? formatVaultCommand(reader, 'status') : ctx.formatCommand(['members', 'list']),
  };
}

/** A new registration keeps the subscription of the earlier one. */
function describeSubscription(member: Member | undefined): string {
  const chains = member?.chains ?? ['every chain'];
  if (chains.length === 0) return 'only the public keys, because it subscribes to no chain';
  const files = member?.chainFiles === false ? 'the manifests, but no blocks,' : 'all files';
  return `${files} of ${chains.join(', ')}`;
}

function listCandidates(
  { ctx, configured }: VaultReader,
  { statuses, unreadable }: MembersOverview,
): ViewData<'members'>['candidates'] {
  const registered = new Map(statuses.map(({ member }) => [String(member.member), member]));
  return (configured?.config.members ?? []).flatMap((listed) => {
    const known = registered.get(listed.id);
    const isSetUp = known !== undefined && known.state !== 'left' && known.state !== 'invited';
    if (!listed.enabled || isSetUp || unreadable.some(({ id }) => id === listed.id)) return [];

    const hasOnlyAccount = 'account' in listed && listed.bucket === undefined && listed.endpoint === undefined;
    const inviteCommand = hasOnlyAccount ? ctx.formatCommand(['members', 'invite', listed.id]) : null;
    return [
      { member: listed.id, hasLeft: known?.state === 'left', receives: describeSubscription(known), inviteCommand },
    ];
  });
}
