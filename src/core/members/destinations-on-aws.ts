import { defineError } from '../errors.ts';
import { type Destination, MemberRefused } from './delivery.ts';
import { type BucketDestination, isAwsBucketDestination } from './destination.ts';
import type { Member, MemberFault } from './members.ts';

/** Creates a placeholder for a destination that must not be used. Every call fails with `fault`. */
export const createRefusingDestination = (url: string, fault: MemberFault): Destination => ({
  url,
  put: async () => {
    throw new MemberRefused(fault);
  },
  check: async () => [fault],
});

/**
 * Checks that a member's destination is a bucket on AWS in the member's own account, and returns it, or else the fault.
 * The registry may have been edited, or the list of accounts may have changed. `accounts`: the account of each member.
 */
export function validateAwsDestination(
  { member, destination }: Member,
  accounts: Readonly<Record<string, string>>,
): BucketDestination | MemberFault {
  if (!isAwsBucketDestination(destination)) {
    return {
      name: 'NOT_ON_AWS',
      message: `${member} has no bucket on AWS, and deliveries on AWS reach nothing else`,
      remedy: 'Register a bucket on AWS, or deliver to this member from the machine that has its folder.',
    };
  }
  const listedAccount = Object.hasOwn(accounts, member) ? accounts[member] : undefined;
  return listedAccount === destination.account ? destination : createAccountMismatchFault(member, destination.account);
}

/** The fault if the network's list has another account for a member, or none. */
export const createAccountMismatchFault = (member: string, account: string): MemberFault => ({
  name: 'ANOTHER_OWNER',
  message: `the bucket of ${member} is registered for account ${account}, but the network’s list has another account for this member, or none`,
  remedy: 'Ask the operator to add the account to `members` in the config and to deploy, or register another bucket.',
});

/** A member's bucket on AWS lets in a role of the operator's account, and the config does not name that account. */
export const OperatorAccountMissing = defineError('OperatorAccountMissing', 'usage', (member: string) => [
  `the delivery role for the bucket of ${member} is unknown: the config has no AWS account of the operator`,
  'Write the `account` of the vault’s bucket on AWS, or deploy the network with `aws`. docs/deliver.md describes the role.',
]);

/** Creates a destination that always fails, for a config without the operator's account and so without a role. */
export function createDestinationFailingWithMissingRole(member: string): Destination {
  const reject = async (): Promise<never> => {
    throw new OperatorAccountMissing(member);
  };
  return { url: `the destination of ${member}`, put: reject, check: reject };
}
