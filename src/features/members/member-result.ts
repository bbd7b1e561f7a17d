import type { Member } from '#core/members/members.ts';
import { isMemberDisabled } from './disabled.ts';
import type { OpenRegistry } from './registry.ts';

/** A member after a change. */
export interface MemberResult {
  /** The member's state, unless a check has failed, has only been started, or cannot end a suspension. */
  readonly status: Uppercase<Member['state']> | 'CHECK_FAILED' | 'CHECK_ASKED' | 'MEMBER_SUSPENDED';
  readonly member: Member;
  /** Whether the config disables the member. */
  readonly isDisabled: boolean;
  /** With `CHECK_ASKED`: the execution on AWS that runs the check, and writes its result into the registry. */
  readonly execution?: string;
  /** True if the member was to be resumed, but stays suspended. */
  readonly isRefused?: true;
  /** Advice for the user if the member could not be resumed, and its recorded failure has no advice of its own. */
  readonly remedy?: string;
}

export const hasPassedCheck = ({ check }: Member): boolean => check !== null && check.faults.length === 0;

export function toMemberResult(registry: OpenRegistry, member: Member): MemberResult {
  const hasFailed = member.state !== 'left' && member.check !== null && !hasPassedCheck(member);
  const status = hasFailed ? 'CHECK_FAILED' : (member.state.toUpperCase() as Uppercase<Member['state']>);
  return { status, member, isDisabled: isMemberDisabled(registry.ctx.config, member) };
}

export const toCheckStartedResult = (registry: OpenRegistry, member: Member, execution: string): MemberResult => ({
  ...toMemberResult(registry, member),
  status: 'CHECK_ASKED',
  execution,
});
