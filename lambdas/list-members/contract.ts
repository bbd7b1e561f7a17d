import * as z from 'zod';
import { DisabledMembers } from '#core/members/list.ts';
import { MemberId } from '#core/members/members.ts';
import { MAX_MEMBER_PAGES, MEMBERS_PER_PAGE } from '#core/members/pages.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** The members whose deliveries the config disables. */
const DisabledMemberList = z.strictObject({ off: DisabledMembers });

/**
 * Writes metrics for every member. Returns, in pages, the members that are missing files or need a check and have no
 * running delivery. While `more` is true, the workflow starts their deliveries and calls the step again.
 */
export const listMembers = defineStep({
  name: 'list-members',
  env: [...VAULT_ENV, 'NETWORK', 'MEMBER_MACHINE'],
  settings: DisabledMemberList,
  input: z.strictObject({}),
  output: z.strictObject({
    pages: z.array(z.array(MemberId).min(1).max(MEMBERS_PER_PAGE)).max(MAX_MEMBER_PAGES),
    members: z.int().min(0),
    /** More members are waiting for the next call. */
    more: z.boolean(),
  }),
  errors: [VaultUnavailable],
});
