import type { UnreadableMember } from '#vault/members/members.ts';
import type { Context } from '../shared/context.ts';
import { listUnregisteredMembers, readMembersOverview } from './overview.ts';
import { openRegistryVault } from './registry.ts';
import { type JudgedMember, judgeMembers } from './standing.ts';

export interface MemberList {
  readonly status: 'MEMBERS' | 'NO_MEMBERS' | 'DAMAGED';
  /** The vault's URL. */
  readonly vault: string;
  readonly members: readonly JudgedMember[];
  readonly unreadable: readonly UnreadableMember[];
  /** One warning for each chain whose history is damaged. */
  readonly warnings: readonly string[];
  /** The ids of members that are in the config, but not in the registry. */
  readonly unregistered: readonly string[];
}

/** Lists every member with its delivery progress. */
export async function listMembers(ctx: Context): Promise<MemberList> {
  const vault = await openRegistryVault(ctx);
  const overview = await readMembersOverview(vault);
  const { statuses, unreadable, warnings } = overview;
  const isDamaged = unreadable.length > 0 || warnings.length > 0;
  return {
    status: isDamaged ? 'DAMAGED' : statuses.length === 0 ? 'NO_MEMBERS' : 'MEMBERS',
    vault: vault.url,
    members: await judgeMembers(ctx, overview, ctx.clock.now()),
    unreadable,
    warnings,
    unregistered: listUnregisteredMembers(ctx.config, overview).map(({ id }) => id),
  };
}
