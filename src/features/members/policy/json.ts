import * as z from 'zod';
import { TEMPLATES } from '#core/members/format-template.ts';
import type { Json } from '../../shared/json.ts';

const OneOrMany = z.union([z.string(), z.array(z.string())]);

const IamStatement = z.object({
  Sid: z.string(),
  Effect: z.enum(['Allow', 'Deny']),
  Principal: z.union([z.literal('*'), z.object({ AWS: z.string() })]),
  Action: OneOrMany.optional(),
  Resource: OneOrMany.optional(),
  Condition: z.record(z.string(), z.record(z.string(), OneOrMany)).optional(),
});

export const MemberPolicyJson = z.object({
  network: z.string(),
  member: z.string(),
  /** The name of the member's bucket. Null if the template chooses the name. */
  bucket: z.string().nullable(),
  prefix: z.string(),
  /** The ARN of the delivery role. Null on a server other than AWS. */
  role: z.string().nullable(),
  for: z.enum(TEMPLATES),
  template: z.string(),
  /** The statement that the policy of an existing KMS key needs. */
  keyStatement: IamStatement.optional(),
});
export type MemberPolicy = Json<typeof MemberPolicyJson>;

export const InvitationJson = z.object({
  ...MemberPolicyJson.pick({ network: true, member: true, for: true }).shape,
  account: z.string(),
  region: z.string(),
  bucket: z.string(),
  /** The address of the member's copy, for `verify --vault`. */
  copy: z.string(),
  fingerprint: z.string(),
  /** The text of the file: instructions and template. */
  invitation: z.string(),
});
