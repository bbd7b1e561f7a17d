import type { Config } from '#config/schema.ts';
import type { Member } from '#core/members/members.ts';

/** Whether the config disables this member. A disabled member gets no deliveries, but may still leave. */
export const isMemberDisabled = ({ members }: Config, { member }: Pick<Member, 'member'>): boolean =>
  members?.some(({ id, enabled }) => String(id) === member && !enabled) === true;
