import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { getInitialChainSettings } from '#config/sets/every.ts';
import { MemberAccounts } from '#core/members/list.ts';
import { MemberId } from '#core/members/members.ts';
import { getAwsTarget } from '../app/aws-target.ts';

/** Maps each configured member's id to its AWS account. Deliveries write only to buckets of that account. */
export const getMemberAccounts = ({ members = [] }: Pick<Config, 'members'>): MemberAccounts =>
  MemberAccounts.parse(
    Object.fromEntries(members.flatMap((member) => ('account' in member ? [[member.id, member.account]] : []))),
  );

const listDisabledMembers = ({ members = [] }: Pick<Config, 'members'>): MemberId[] =>
  members.flatMap(({ id, enabled }) => (enabled ? [] : [MemberId.parse(id)]));

/** Whether any member has an AWS account, and so gets deliveries from AWS. */
export const hasMembersWithAwsAccount = ({ members = [] }: Pick<Config, 'members'>): boolean =>
  members.some((member) => 'account' in member);

/** Builds the props of deliveries from a config. Undefined if no member has an account. */
export const buildDeliveryProps = (config: Config) =>
  hasMembersWithAwsAccount(config)
    ? { accounts: getMemberAccounts(config), off: listDisabledMembers(config), aws: getAwsTarget(config) }
    : undefined;

/** Builds the member API's props from a config. Undefined if no member has an account, or if `aws` is missing. */
export function buildMemberApiProps(config: Config) {
  const { aws, nodes, members = [] } = config;
  // Disabled members are included, because they may still call the API to leave.
  const accounts = getMemberAccounts({ members });
  if (aws === undefined || Object.keys(accounts).length === 0) return undefined;
  const chains = nodes.filter(isChainNode).map((node) => [node.name, getInitialChainSettings(node)] as const);
  return { members: accounts, chains: Object.fromEntries(chains), aws: getAwsTarget(config), logs: aws.apiLogs };
}
