import { EMPTIED } from '#core/members/check-reports.ts';
import { type Member, needsDestinationCheck } from '#core/members/members.ts';
import { runRequestedCheck } from '#vault/members/check.ts';
import type { Context } from '../shared/context.ts';
import { type DeployedDelivery, openAwsDeliveryIfDeployed } from './deployed-delivery.ts';
import { hasPassedCheck, type MemberResult, toCheckStartedResult, toMemberResult } from './member-result.ts';
import { type OpenRegistry, openOrInitializeMemberRegistry, requireMember } from './registry.ts';
import { enableDeliveries, type MemberRequest, storeMemberAction } from './update.ts';

export interface ResumeRequest extends MemberRequest {
  /** Only ends a suspension: deliveries that are paused stay so. */
  readonly keepsPause?: boolean;
}

/** Ends a suspension and makes the member a backup target, if a check of its destination passes. */
export async function resumeMemberIfCheckPasses(ctx: Context, request: ResumeRequest): Promise<MemberResult> {
  const registry = await openOrInitializeMemberRegistry(ctx);
  const member = await requireMember(registry, request.member);
  const deployed = await openAwsDeliveryIfDeployed(registry);
  if (deployed?.serves(member) === true) return resumeOrStartCheckOnAws(registry, deployed, member, request);
  const checked = await runRequestedCheck(registry, member);
  if (!hasPassedCheck(checked)) return toMemberResult(registry, checked);
  return toMemberResult(registry, await resume(registry, checked, request));
}

async function resume(registry: OpenRegistry, member: Member, { keepsPause }: ResumeRequest): Promise<Member> {
  const resumed = await storeMemberAction(registry, member, { what: 'resume' });
  return keepsPause === true ? resumed : enableDeliveries(registry, resumed);
}

/**
 * Needs a passed check that is newer than the fault. Without one this starts a check, and the member must be resumed
 * again afterwards. An emptied destination stays suspended, because no check can clear that fault.
 */
async function resumeOrStartCheckOnAws(
  registry: OpenRegistry,
  deployed: DeployedDelivery,
  member: Member,
  request: ResumeRequest,
): Promise<MemberResult> {
  if (member.state === 'suspended' && member.check?.faults.some(({ name }) => name === EMPTIED) === true) {
    return { ...toMemberResult(registry, member), status: 'MEMBER_SUSPENDED', isRefused: true };
  }
  if (member.state === 'suspended' && (!hasPassedCheck(member) || needsDestinationCheck(member))) {
    const pending = await storeMemberAction(registry, member, { what: 'ask' });
    const remedy =
      `A check has started on AWS. When \`ledgerhold members list\` shows that it passed, run \`ledgerhold members resume ` +
      `${member.member}\` again. Until then it stays suspended.`;
    return { ...toCheckStartedResult(registry, pending, await deployed.start(pending)), isRefused: true, remedy };
  }
  const target = await resume(registry, member, request);
  await deployed.start(target);
  return toMemberResult(registry, target);
}
