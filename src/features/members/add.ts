import { isAwsBucketDestination } from '#core/members/destination.ts';
import { OperatorAccountMissing } from '#core/members/destinations-on-aws.ts';
import { MemberId } from '#core/members/members.ts';
import { runRequestedCheck } from '#vault/members/check.ts';
import { readMember, registerDestination } from '#vault/members/members.ts';
import type { Context } from '../shared/context.ts';
import { openAwsDeliveryIfDeployed } from './deployed-delivery.ts';
import { assertSeparateFolder } from './folders.ts';
import { hasPassedCheck, type MemberResult, toCheckStartedResult, toMemberResult } from './member-result.ts';
import { getOperatorAwsAccount } from './open-destination.ts';
import { openOrInitializeMemberRegistry } from './registry.ts';
import { type MemberDestinationOptions, resolveDestination } from './resolve-destination.ts';
import { enableDeliveries, storeMemberAction } from './update.ts';

export interface AddMemberRequest extends MemberDestinationOptions {
  readonly member: string;
  /** Makes the member a backup target if the check passes, and ends a suspension by an operator. */
  readonly deliver?: boolean;
  /** Registers the destination anew even if it is unchanged, so that all files are delivered to it again. */
  readonly again?: boolean;
  readonly chainFiles?: boolean;
}

/** Registers or changes a member's destination and checks it. If only AWS can reach it, starts the check there. */
export async function addCheckedMember(ctx: Context, request: AddMemberRequest): Promise<MemberResult> {
  const { member: id, deliver, again, chainFiles, ...options } = request;
  const registry = await openOrInitializeMemberRegistry(ctx);
  const reusesDestination = again === true && Object.keys(options).length === 0 && MemberId.safeParse(id).success;
  const previous = reusesDestination ? (await readMember(registry.vault, id))?.value.destination : undefined;
  const destination = previous ?? resolveDestination(ctx, id, options);
  if (destination.kind === 'folder') await assertSeparateFolder(registry, id, destination.path);
  else if (isAwsBucketDestination(destination) && getOperatorAwsAccount(ctx.config) === undefined)
    throw new OperatorAccountMissing(id);
  let member = await registerDestination(registry, id, destination, again, { keepsSuspension: deliver !== true });
  if (chainFiles !== undefined) member = await storeMemberAction(registry, member, { what: 'set', chainFiles });
  const deployed = await openAwsDeliveryIfDeployed(registry);
  if (deployed?.serves(member) === true) {
    member = await storeMemberAction(registry, member, { what: 'ask' });
    if (deliver === true) member = await enableDeliveries(registry, member);
    return toCheckStartedResult(registry, member, await deployed.start(member));
  }
  member = await runRequestedCheck(registry, member);
  if (deliver === true && hasPassedCheck(member)) member = await enableDeliveries(registry, member);
  return toMemberResult(registry, member);
}
