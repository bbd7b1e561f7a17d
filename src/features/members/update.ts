import { isChainNode } from '#config/order.ts';
import { isDeliveryDue, MANUAL_SUSPENSION_FAULT, type Member, type MemberAction } from '#core/members/members.ts';
import { listKnownChains } from '#vault/logs/manifests.ts';
import { updateMember } from '#vault/members/members.ts';
import type { Context } from '../shared/context.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openAwsDeliveryIfDeployed } from './deployed-delivery.ts';
import { type MemberResult, toMemberResult } from './member-result.ts';
import { type OpenRegistry, openOrInitializeMemberRegistry, requireMember } from './registry.ts';

export interface MemberRequest {
  readonly member: string;
}

/** Settings that are absent do not change. */
export interface MemberSettingsRequest extends MemberRequest {
  /** False pauses deliveries. */
  readonly target?: boolean | undefined;
  /** Null subscribes to all chains, including future ones. */
  readonly chains?: string[] | null | undefined;
  readonly chainFiles?: boolean | undefined;
}

/** Changes the settings that a member can also change through the API. On AWS, starts a delivery if one is due. */
export async function changeMemberSettings(ctx: Context, request: MemberSettingsRequest): Promise<MemberResult> {
  const { target, chains, chainFiles } = request;
  const registry = await openOrInitializeMemberRegistry(ctx);
  const before = await requireMember(registry, request.member);
  await assertKnownChains(registry, chains ?? []);
  const member = await storeMemberAction(registry, before, {
    what: 'set',
    ...(target !== undefined && { environmentBackupTarget: target }),
    ...(chains !== undefined && { chains }),
    ...(chainFiles !== undefined && { chainFiles }),
  });
  const deployed = await openAwsDeliveryIfDeployed(registry);
  if (isDeliveryDue(member, ctx.clock.now()) && deployed?.serves(member) === true) await deployed.start(member);
  return toMemberResult(registry, member);
}

async function assertKnownChains({ vault, ctx }: OpenRegistry, chains: readonly string[]): Promise<void> {
  const configured = ctx.config.nodes.filter(isChainNode).map(({ name }) => name);
  const known = await listKnownChains(vault, configured);
  const unknown = chains.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const remedy = known.length === 0 ? 'It has no chains yet: use --all-chains.' : `Choose from: ${known.join(', ')}.`;
  throw new UsageError(`the network has no chain ${unknown}`, remedy);
}

export interface SuspendMemberRequest extends MemberRequest {
  readonly reason?: string | undefined;
}

/** Stops a member's deliveries until an operator resumes them. */
export async function suspendMember(ctx: Context, request: SuspendMemberRequest): Promise<MemberResult> {
  assertReasonIsOneShortLine(request.reason);
  const registry = await openOrInitializeMemberRegistry(ctx);
  const member = await requireMember(registry, request.member);
  const fault = {
    name: MANUAL_SUSPENSION_FAULT,
    message: request.reason ?? `suspended by ${registry.by}`,
    remedy: `The operator can end the suspension with \`ledgerhold members resume ${member.member}\`.`,
  };
  return toMemberResult(registry, await storeMemberAction(registry, member, { what: 'suspend', fault }));
}

/** Throws `UsageError` unless the reason is one short line, because it is stored forever and printed often. */
function assertReasonIsOneShortLine(reason: string | undefined): void {
  // oxlint-disable-next-line ledgerhold/no-message-search -- validates input
  if (reason === undefined || /^[^\p{Cc}]{1,300}$/u.test(reason)) return;
  throw new UsageError('--reason is empty, too long, or has several lines', 'Give up to 300 characters in one line.');
}

/** Records that a member has left. The member keeps the files that were already delivered. */
export async function markMemberAsLeft(ctx: Context, request: MemberRequest): Promise<MemberResult> {
  const registry = await openOrInitializeMemberRegistry(ctx);
  const member = await requireMember(registry, request.member);
  return toMemberResult(registry, await storeMemberAction(registry, member, { what: 'leave' }));
}

/** Stores an action in the registry. Resolves to the member's new version. */
export const storeMemberAction = async (
  registry: OpenRegistry,
  { member }: Member,
  action: MemberAction,
): Promise<Member> => (await updateMember(registry, member, action)).value;

export const enableDeliveries = (registry: OpenRegistry, member: Member): Promise<Member> =>
  storeMemberAction(registry, member, { what: 'set', environmentBackupTarget: true });
