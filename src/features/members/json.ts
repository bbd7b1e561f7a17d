import * as z from 'zod';
import { ChainLag } from '#core/members/api.ts';
import { DeliveryReceipt, toMemberFault, wantsChainFiles } from '#core/members/delivery.ts';
import { Member, MemberFault } from '#core/members/members.ts';
import { ReadBack } from '#core/members/read-back.ts';
import { Standing } from '#core/members/standing.ts';
import { Sha256 } from '#core/names.ts';
import { DeliveryTotals } from '#core/verify/delivery-totals.ts';
import type { SignedDocument } from '#vault/members/documents.ts';
import type { UnreadableMember } from '#vault/members/members.ts';
import type { Json } from '../shared/json.ts';
import type { MemberChecks } from './check.ts';
import type { DeliverResult } from './deliver.ts';
import type { MemberList } from './list.ts';
import type { MemberResult } from './member-result.ts';
import type { MemberReceipts } from './receipts.ts';
import type { JudgedMember } from './standing.ts';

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

export const MemberResultJson = MemberJson.extend({ execution: z.string().optional(), remedy: z.string().optional() });

export const toMemberResultJson = ({ member, execution, remedy }: MemberResult): Json<typeof MemberResultJson> => ({
  ...toMemberJson(member),
  ...(execution !== undefined && { execution }),
  ...(remedy !== undefined && { remedy }),
});

export const MemberStatusJson = MemberJson.extend({
  /** The member's lag on each subscribed chain. In other commands' JSON, `chains` is only a list of names. */
  chains: z.array(ChainLag),
  totals: DeliveryTotals,
  lastReceiptAt: z.string().nullable(),
  progress: z.number().nullable(),
  estimateSeconds: z.number().nullable(),
  readBack: ReadBack.nullable(),
  standing: Standing,
});

export const toMemberStatusJson = ({
  status: { member, ...status },
  standing,
}: JudgedMember): Json<typeof MemberStatusJson> => ({
  ...toMemberJson(member),
  ...status,
  standing,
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

export const MemberListJson = z.object({
  vault: z.string(),
  members: z.array(z.union([MemberStatusJson, UnreadableMemberJson])),
  unregistered: z.array(z.string()),
});

export const toMemberListJson = (list: MemberList): Json<typeof MemberListJson> => ({
  vault: list.vault,
  members: [...list.members.map(toMemberStatusJson), ...list.unreadable.map(toUnreadableMemberJson)],
  unregistered: list.unregistered,
});

export const MemberChecksJson = z.object({
  members: z.array(MemberJson),
  /** The members whose check was started on AWS. */
  asked: z.array(z.string()),
  unchecked: z.array(z.object({ member: z.string(), error: MemberFault })),
});

export const toMemberChecksJson = ({ checked, started, unchecked }: MemberChecks): Json<typeof MemberChecksJson> => ({
  members: checked.map(toMemberJson),
  asked: started,
  unchecked: unchecked.map(toUnreadableMemberJson).map(({ member, fault }) => ({ member, error: fault })),
});

const SignedJson = z.object({
  key: z.string(),
  /** The SHA-256 of the canonical JSON form of `document`. */
  sha256: Sha256,
  /** DER in base64, over the canonical form of `document`. */
  signature: z.string(),
});

const toSignedJson = <T>({ key, sha256, value, signature }: SignedDocument<T>) => ({
  key,
  sha256,
  document: value,
  signature: Buffer.from(signature).toString('base64'),
});

export const MemberReceiptsJson = z.object({
  member: z.string(),
  receipts: z.array(SignedJson.extend({ document: DeliveryReceipt })),
  proofs: z.array(SignedJson.extend({ document: ReadBack })),
  folder: z.string().optional(),
});

export const toMemberReceiptsJson = (result: MemberReceipts): Json<typeof MemberReceiptsJson> => ({
  member: result.member,
  receipts: result.receipts.map(toSignedJson),
  proofs: result.proofs.map(toSignedJson),
  ...(result.folder !== undefined && { folder: result.folder }),
});

const DeliveryEndJson = z.object({
  member: z.string(),
  outcome: z.enum(['whole', 'more', 'failed', 'suspended', 'later', 'off']),
  objects: z.int(),
  totals: DeliveryTotals,
  fault: MemberFault.optional(),
});

export const DeliverJson = z.union([
  z.object({
    members: z.array(z.union([DeliveryEndJson, UnreadableMemberJson])),
    warnings: z.array(z.string()).optional(),
    damages: z.array(MemberFault).optional(),
    execution: z.string().optional(),
  }),
  z.object({ execution: z.string(), member: z.string().optional() }),
]);

export function toDeliverJson(result: DeliverResult): Json<typeof DeliverJson> {
  if (result.status === 'STARTED') {
    const { status: _, ...started } = result;
    return started;
  }
  const { results, unreadable, warnings, damages, execution } = result;
  return {
    members: [...results, ...unreadable.map(toUnreadableMemberJson)],
    ...(warnings.length > 0 && { warnings }),
    ...(damages.length > 0 && { damages: damages.map(toMemberFault) }),
    ...(execution !== undefined && { execution }),
  };
}
