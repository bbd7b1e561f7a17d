import { EMPTIED } from '../../core/members/check-reports.ts';
import { type Member, needsDestinationCheck } from '../../core/members/members.ts';
import { runDestinationCheck } from '../../vault/members/check.ts';
import type { Context } from '../shared/context.ts';
import { type DeployedDelivery, openAwsDeliveryIfDeployed } from './deployed-delivery.ts';
import { hasPassedCheck, type MemberResult, toCheckStartedResult, toMemberResult } from './member-result.ts';
import { type OpenRegistry, openOrInitializeMemberRegistry, requireMember } from './registry.ts';
import { enableDeliveries, type MemberRequest, storeMemberAction } from './update.ts';

/** Ends a suspension and makes the member a backup target, if a check of its destination passes. */
export async function resumeMemberIfCheckPasses(ctx: Context, request: MemberRequest): Promise<MemberResult> {
  const registry = await openOrInitializeMemberRegistry(ctx);
  const member = await requireMember(registry, request.member);
  const deployed = await openAwsDeliveryIfDeployed(registry);
  if (deployed?.serves(member) === true) return resumeOrStartCheckOnAws(registry, deployed, member);
  const checked = await runDestinationCheck(registry, member);
  if (!hasPassedCheck(checked)) return toMemberResult(registry, checked);
  await storeMemberAction(registry, checked, { what: 'resume' });
  return toMemberResult(registry, await enableDeliveries(registry, checked));
}

/**
 * Needs a passed check that is newer than the fault. Without one this starts a check, and the member must be resumed
 * again afterwards. An emptied destination stays suspended, because no check can clear that fault.
 */
async function resumeOrStartCheckOnAws(
  registry: OpenRegistry,
  deployed: DeployedDelivery,
  member: Member,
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
  await storeMemberAction(registry, member, { what: 'resume' });
  const target = await enableDeliveries(registry, member);
  await deployed.start(target);
  return toMemberResult(registry, target);
}
