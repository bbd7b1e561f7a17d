import { LedgerholdError } from '#core/errors.ts';
import type { Member } from '#core/members/members.ts';
import { runRequestedCheck } from '#vault/members/check.ts';
import { readMembers, type UnreadableMember } from '#vault/members/members.ts';
import type { Context } from '../shared/context.ts';
import { openAwsDeliveryIfDeployed } from './deployed-delivery.ts';
import { hasPassedCheck } from './member-result.ts';
import { type OpenRegistry, openOrInitializeMemberRegistry, requireMember } from './registry.ts';
import { storeMemberAction } from './update.ts';

export interface MemberChecks {
  readonly status: 'CHECKED' | 'CHECK_FAILED' | 'NOT_CHECKED' | 'CHECK_ASKED';
  /** The members that this machine has checked, whether they passed or not. */
  readonly checked: readonly Member[];
  /** The ids of members whose check was started on AWS. */
  readonly started: readonly string[];
  /** Members that could not be read or reached. */
  readonly unchecked: readonly UnreadableMember[];
}

/** Tests one member's destination, or those of all that have not left. Rejects if a named one cannot be reached. */
export async function testMemberDestinations(ctx: Context, id?: string): Promise<MemberChecks> {
  const registry = await openOrInitializeMemberRegistry(ctx);
  const { members, unreadable } = await selectMembersToCheck(registry, id);
  const registered = members.filter(({ destination }) => destination !== null);
  const deployed = await openAwsDeliveryIfDeployed(registry);
  const onAws = registered.filter((member) => deployed?.serves(member) === true);
  for (const member of onAws) await storeMemberAction(registry, member, { what: 'ask' });
  if (onAws.length > 0) await deployed?.start();
  const checked: Member[] = [];
  const unreachable: UnreadableMember[] = [];
  for (const member of registered.filter((each) => !onAws.includes(each))) {
    try {
      checked.push(await runRequestedCheck(registry, member));
    } catch (error) {
      if (id !== undefined || !(error instanceof LedgerholdError)) throw error;
      unreachable.push({ id: member.member, fault: error });
    }
  }
  const result = { checked, started: onAws.map(({ member }) => member), unchecked: [...unreachable, ...unreadable] };
  return { status: getOverallCheckStatus(result), ...result };
}

async function selectMembersToCheck(registry: OpenRegistry, memberId: string | undefined) {
  if (memberId !== undefined) return { members: [await requireMember(registry, memberId)], unreadable: [] };
  const { members, unreadable } = await readMembers(registry.vault);
  return { members: members.map(({ value }) => value).filter(({ state }) => state !== 'left'), unreadable };
}

function getOverallCheckStatus({ checked, started, unchecked }: Omit<MemberChecks, 'status'>): MemberChecks['status'] {
  if (!checked.every(hasPassedCheck)) return 'CHECK_FAILED';
  if (unchecked.length > 0) return 'NOT_CHECKED';
  return started.length > 0 ? 'CHECK_ASKED' : 'CHECKED';
}
