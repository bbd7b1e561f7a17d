import { LedgerholdError } from '#core/errors.ts';
import { CHOOSE_ANOTHER_CLASS, RdsUnavailable } from '#core/snapshots/rds.ts';
import {
  type AwsFailure,
  callAws,
  callAwsIgnoringError,
  type ErrorRules,
  MISSING_PERMISSION_REMEDY,
} from '../clients/translate-error.ts';

export { getAwsErrorCode as getRdsErrorCode } from '../clients/translate-error.ts';

const buildRdsRules = (resourceName: string): ErrorRules => ({
  toError: (failure) =>
    failure.isTransient ? new RdsUnavailable(resourceName, failure.reason) : new RdsRefused(resourceName, failure),
});

/** Calls RDS, and throws `RdsUnavailable` or `RdsRefused` on failure, with the resource's name in the message. */
export const callRds = <Output>(resourceName: string, call: () => Promise<Output>): Promise<Output> =>
  callAws(buildRdsRules(resourceName), call);

/** Like `callRds`, but resolves to undefined if RDS fails with the given error code. */
export const callRdsIgnoringError = <Output>(
  resourceName: string,
  ignoredErrorCode: string,
  call: () => Promise<Output>,
): Promise<Output | undefined> => callAwsIgnoringError(buildRdsRules(resourceName), ignoredErrorCode, call);

/**
 * A class that is not offered has no code of its own, so only the message tells. `InvalidVPCNetworkStateFault` is the
 * answer if the zones of the subnets have no capacity.
 */
const CLASS_REFUSED =
  /InsufficientDB(Instance|Cluster)Capacity|InvalidVPCNetworkState|(DB ?Instance|DBClusterInstance) ?Class/i;

/** By a word in RDS's message or code: the choice that corrects the refused group. */
const GROUP_CHOICES: readonly (readonly [RegExp, string])[] = [
  [
    /Parameter ?Group/i,
    '--use parameter-group=NAME, or --use instance-parameter-group=NAME for Aurora’s instances. The name `default` fits every version',
  ],
  [/Option ?Group/i, '--use option-group=NAME. The name `default` fits every version'],
  [/Security ?Group/i, '--use security-groups=ID,ID'],
  [/Subnet/i, '--use subnet-group=NAME'],
];

function chooseRemedy({ code, reason: why, denial }: AwsFailure): string {
  if (denial !== undefined) return MISSING_PERMISSION_REMEDY;
  // RDS uses a key with the caller's permissions, and does not say which policy denies that.
  if (code === 'KMSKeyNotAccessible')
    return 'Check that the KMS key is enabled, and that its policy and those of the organization allow this role kms:DescribeKey and kms:CreateGrant.';

  if (CLASS_REFUSED.test(why))
    return `RDS may have no capacity for this class, or not offer it here. ${CHOOSE_ANOTHER_CLASS}`;

  const [, choice] = GROUP_CHOICES.find(([pattern]) => pattern.test(why)) ?? [];
  if (choice !== undefined) return `Correct the group. A recovery can continue with ${choice}.`;

  return 'Check its name, the Region, and that this role may do it; the code is in the API reference of RDS.';
}

/** RDS refused the call, and a retry cannot help. */
export class RdsRefused extends LedgerholdError {
  override readonly name = 'RdsRefused';
  readonly kind = 'usage';
  /** The service's own code. */
  readonly code: string;
  constructor(what: string, failure: AwsFailure) {
    super(`RDS refused ${what}: ${failure.reason}`, chooseRemedy(failure));
    this.code = failure.code;
  }
}
