import * as z from 'zod';
import { HistoryDamaged } from '#core/chain/chain.ts';
import { DisabledMembers, MemberAccounts } from '#core/members/list.ts';
import { MemberId } from '#core/members/members.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Each member's AWS account, and the disabled members. */
const DeliveryList = z.strictObject({ members: MemberAccounts, off: DisabledMembers });

/** Delivers files to one member within one Lambda call. The workflow calls it again while `more` is true. */
export const deliverMember = defineStep({
  name: 'deliver-member',
  env: [...LOCKING_VAULT_ENV, 'VAULT_KEY', 'SIGNING_KEY', 'NETWORK', 'DELIVERY_ROLE'],
  settings: DeliveryList,
  input: z.strictObject({ member: MemberId }),
  output: z.strictObject({
    outcome: z.enum(['whole', 'more', 'failed', 'suspended', 'later', 'off']),
    more: z.boolean(),
    objects: z.int().min(0),
  }),
  errors: [ChainDamaged, HistoryDamaged, VaultUnavailable],
});
