import type { Config } from '#config/schema.ts';
import { getErrorMessage } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { readMembers, type UnreadableMember } from '#vault/members/members.ts';
import { type MemberStatus, readMemberStatuses } from '#vault/members/status.ts';

/** The status of every member, and what could not be read. */
export interface MembersOverview {
  readonly statuses: readonly MemberStatus[];
  /** Members with a damaged registry, receipt or proof. */
  readonly unreadable: readonly UnreadableMember[];
  /** A warning for each damaged chain: the progress of its members is unknown. */
  readonly warnings: readonly string[];
}

export async function readMembersOverview(vault: Vault, registry = readMembers(vault)): Promise<MembersOverview> {
  const { members, unreadable } = await registry;
  const warnings: string[] = [];
  const { statuses, damaged } = await readMemberStatuses(
    vault,
    members.map(({ value }) => value),
    (node, error) => void warnings.push(`the delivery progress of ${node} is unknown: ${getErrorMessage(error)}`),
  );
  return { statuses, unreadable: [...unreadable, ...damaged], warnings };
}

/** The config's members that the registry does not have. */
export function listUnregisteredMembers(config: Config | undefined, { statuses, unreadable }: MembersOverview) {
  const registered = new Set([
    ...statuses.map(({ member }) => String(member.member)),
    ...unreadable.map(({ id }) => id),
  ]);
  return (config?.members ?? []).filter(({ id }) => !registered.has(id));
}
