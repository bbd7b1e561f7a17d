import * as z from 'zod';
import { DeliveryTotals, wantsChainFiles } from '../../../core/members/delivery.ts';
import { Member, MemberFault } from '../../../core/members/members.ts';
import { ReadBack } from '../../../core/members/read-back.ts';
import type { UnreadableMember } from '../../../vault/members/members.ts';
import type { MemberStatus } from '../../../vault/members/status.ts';
import type { Json } from '../../shared/json.ts';

const MemberJson = z.object({
  ...Member.pick({ member: true, at: true, by: true, state: true, destination: true, chains: true }).shape,
  ...Member.pick({ environmentBackupTarget: true, check: true, fault: true, retry: true }).shape,
  version: Member.shape.n,
  chainFiles: z.boolean(),
});

const toMemberJson = (member: Member): Json<typeof MemberJson> => ({
  member: member.member,
  version: member.n,
  at: member.at,
  by: member.by,
  state: member.state,
  destination: member.destination,
  environmentBackupTarget: member.environmentBackupTarget,
  chains: member.chains,
  chainFiles: wantsChainFiles(member),
  check: member.check,
  fault: member.fault,
  retry: member.retry,
});

export const MemberStatusJson = MemberJson.extend({
  /** Unlike in the other results: the lag on each subscribed chain, not the list of their names. */
  chains: z.array(
    z.object({
      node: z.string(),
      block: z.int().nullable(),
      head: z.int().nullable(),
      blocks: z.int(),
      manifests: z.int(),
      behindSince: z.string().nullable(),
    }),
  ),
  totals: DeliveryTotals,
  lastReceiptAt: z.string().nullable(),
  progress: z.number().nullable(),
  estimateSeconds: z.number().nullable(),
  readBack: ReadBack.nullable(),
});

export const toMemberStatusJson = ({ member, ...status }: MemberStatus): Json<typeof MemberStatusJson> => ({
  ...toMemberJson(member),
  ...status,
});

export const UnreadableMemberJson = z.object({
  member: z.string(),
  state: z.literal('unreadable'),
  fault: MemberFault,
});

export const toUnreadableMemberJson = ({ id, fault }: UnreadableMember): Json<typeof UnreadableMemberJson> => ({
  member: id,
  state: 'unreadable',
  fault: { name: fault.name, message: fault.message, remedy: fault.remedy },
});
