import * as z from 'zod';
import { MembersOff } from '../../src/core/members/list.ts';
import { MemberId } from '../../src/core/members/members.ts';
import { MEMBERS_A_PAGE, MOST_PAGES } from '../../src/core/members/pages.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** Content of `list.json`. */
export const LookList = z.strictObject({ off: MembersOff });
export type LookList = z.infer<typeof LookList>;

/**
 * Looks at every member, and writes metrics about them. Returns in pages those that lack files or need a check, and
 * that no execution serves now. Call it again while there is `more`, after those are started.
 */
export const listMembers = defineStep({
  name: 'list-members',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'NETWORK', 'MEMBER_MACHINE'],
  input: z.strictObject({}),
  output: z.strictObject({
    pages: z.array(z.array(MemberId).min(1).max(MEMBERS_A_PAGE)).max(MOST_PAGES),
    members: z.int().min(0),
    /** More members are waiting for the next call. */
    more: z.boolean(),
  }),
  errors: [VaultUnavailable],
});
