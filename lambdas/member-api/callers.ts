import { ApiRefused, type Route } from '../../src/core/members/api.ts';
import type { ApiPorts } from './call.ts';
import type { ApiEvent } from './contract.ts';

/** Who signed a call, according to AWS. */
export interface Caller {
  readonly account: string;
  readonly arn: string;
}

/** The registry's limit. A user's ARN may have a path of 512 characters. */
const LONGEST_BY = 300;

/** Undefined if the call is not signed. Uses only what AWS says, never what the caller says. */
export function callerOf({ requestContext: { identity } }: ApiEvent): Caller | undefined {
  const { accountId = null, userArn = null } = identity;
  if (accountId === null || userArn === null || userArn === '') return undefined;
  return { account: accountId, arn: userArn.slice(0, LONGEST_BY) };
}

/**
 * Throws `ApiRefused`. The answer is the same for another's member and for an unknown one, so nobody learns which
 * members exist.
 */
export function refuseOthers(
  caller: Caller | undefined,
  who: Route['who'],
  id: string,
  { operator, members }: ApiPorts,
): Caller {
  if (caller === undefined) {
    const remedy = 'Sign it with Signature Version 4, for the service execute-api.';
    throw new ApiRefused('CallerUnknown', 'this call is not signed', remedy);
  }
  if (who === 'operator' && caller.account !== operator) {
    const remedy = 'Ask the operator: members cannot see or change its nodes.';
    throw new ApiRefused('OperatorOnly', `account ${caller.account} is not the operator’s`, remedy);
  }
  if (who === 'member' && (!Object.hasOwn(members, id) || members[id as never] !== caller.account)) {
    const remedy = 'Call with the account that the operator has put on the network’s list for this member.';
    throw new ApiRefused('NotYourMember', `account ${caller.account} may not act for this member`, remedy);
  }
  return caller;
}
