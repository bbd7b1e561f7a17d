import { ApiRefused, type Route } from '#core/members/api.ts';
import type { Member } from '#core/members/members.ts';
import type { ApiPorts } from './call.ts';
import type { ApiEvent } from './contract.ts';

/** Who signed a call, according to AWS. */
export interface AwsCaller {
  readonly account: string;
  readonly arn: string;
}

/** The longest ARN that the member registry stores. A user's ARN may be longer: its path can have 512 characters. */
const MAX_ARN_LENGTH = 300;

/** Returns undefined for an unsigned request. Trusts only API Gateway's identity, never data sent by the caller. */
export function getCaller({ requestContext: { identity } }: ApiEvent): AwsCaller | undefined {
  const { accountId = null, userArn = null } = identity;
  if (accountId === null || userArn === null || userArn === '') return undefined;
  return { account: accountId, arn: userArn.slice(0, MAX_ARN_LENGTH) };
}

/**
 * Throws `ApiRefused` unless the caller may use the route. Another account's member and an unknown member get the same
 * error, so callers cannot discover which members exist.
 */
export function authorizeCaller(
  caller: AwsCaller | undefined,
  allowedCallerKind: Route['who'],
  pathId: string,
  { operator, members }: ApiPorts,
): AwsCaller {
  if (caller === undefined) {
    const remedy = 'Sign it with Signature Version 4, for the service execute-api.';
    throw new ApiRefused('CallerUnknown', 'this call is not signed', remedy);
  }
  if (allowedCallerKind === 'operator' && caller.account !== operator) {
    const remedy = 'Ask the operator: members cannot see or change its nodes.';
    throw new ApiRefused('OperatorOnly', `account ${caller.account} is not the operator’s`, remedy);
  }
  if (
    allowedCallerKind === 'member' &&
    (!Object.hasOwn(members, pathId) || members[pathId as never] !== caller.account)
  ) {
    const remedy = 'Call with the account that the operator has put on the network’s list for this member.';
    throw new ApiRefused('NotYourMember', `account ${caller.account} may not act for this member`, remedy);
  }
  return caller;
}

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
