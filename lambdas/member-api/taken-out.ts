import { ApiRefused } from '../../src/core/members/api.ts';
import type { Member } from '../../src/core/members/members.ts';

/**
 * Whether the operator removed the member, or the member left while suspended. It sees nothing new, and cannot return
 * by itself.
 */
export const isTakenOut = (member: Member | undefined): boolean =>
  member?.state === 'left' && member.mayReturn !== true;

export const takenOut = (id: string): ApiRefused =>
  new ApiRefused(
    'SuspendedByOperator',
    `${id} was taken out of the network, or left it while suspended`,
    'Ask the operator: only the operator can let it return.',
  );
