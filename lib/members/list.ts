import { initialSettings } from '../../src/config/every.ts';
import { isChainNode } from '../../src/config/order.ts';
import type { Config } from '../../src/config/schema.ts';
import { MemberAccounts } from '../../src/core/members/list.ts';
import { MemberId } from '../../src/core/members/members.ts';
import { awsPlaceOf } from '../aws-place.ts';

/** By member, its account in the config. Deliveries write only to buckets of that account. */
export const memberAccounts = ({ members = [] }: Pick<Config, 'members'>): MemberAccounts =>
  MemberAccounts.parse(
    Object.fromEntries(members.flatMap((member) => ('account' in member ? [[member.id, member.account]] : []))),
  );

/** Members that get nothing now. */
export const membersOff = ({ members = [] }: Pick<Config, 'members'>): MemberId[] =>
  members.flatMap(({ id, enabled }) => (enabled ? [] : [MemberId.parse(id)]));

/** The API's part of a config. Undefined if no member has an account, or if `aws` is missing. */
export function memberApiOf(config: Config) {
  const { aws, nodes, members = [] } = config;
  // Also members that are switched off, because they may leave.
  const called = memberAccounts({ members });
  if (aws === undefined || Object.keys(called).length === 0) return undefined;
  const chains = nodes.filter(isChainNode).map((node) => [node.name, initialSettings(node)] as const);
  return { members: called, chains: Object.fromEntries(chains), aws: awsPlaceOf(config) };
}
