import { getErrorMessage } from '../../core/errors.ts';
import type { Vault } from '../../core/vault.ts';
import { readMembers, type UnreadableMember } from '../../vault/members/members.ts';
import { type MemberStatus, readMemberStatuses } from '../../vault/members/status.ts';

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
