import { ApiRefused } from '../../src/core/members/api.ts';
import type { Member } from '../../src/core/members/members.ts';

/**
 * Whether the operator removed the member, or the member left while suspended. Such a member sees no new data, and
 * cannot rejoin without the operator.
 */
export const isBarredFromRejoining = (member: Member | undefined): boolean =>
  member?.state === 'left' && member.mayReturn !== true;

export const createMemberRemovedError = (id: string): ApiRefused =>
  new ApiRefused(
    'SuspendedByOperator',
    `${id} was taken out of the network, or left it while suspended`,
    'Ask the operator: only the operator can let it return.',
  );
