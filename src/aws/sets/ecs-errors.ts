import { DumpTaskRefused, EcsUnavailable, NoTaskCapacity } from '#core/aws/dump-task.ts';
import { type AwsFailure, callAws } from '../clients/translate-error.ts';

/** Errors that a retry cannot fix: the stack or the permissions must change first. */
const PERMANENT_ERRORS: readonly string[] = [
  'BlockedException',
  'ClientException',
  'ClusterNotFoundException',
  // The client token was reused with different parameters: the stack was redeployed between two tries.
  'ConflictException',
  'InvalidParameterException',
  'PlatformTaskDefinitionIncompatibilityException',
  'PlatformUnknownException',
  'UnsupportedFeatureException',
];

/** Calls ECS about a dump task. */
export const callEcs = <Output>(errorContext: string, call: () => Promise<Output>): Promise<Output> =>
  callAws({ permanentCodes: PERMANENT_ERRORS, toError: (failure) => toEcsError(errorContext, failure) }, call);

function toEcsError(errorContext: string, { isTransient, reason }: AwsFailure) {
  if (isQuotaMessage(reason)) return createQuotaError(errorContext, reason);
  if (isTransient) return new EcsUnavailable(`ECS gave no answer ${errorContext}: ${reason}`, 'Run the backup again.');

  return new DumpTaskRefused(
    `ECS refused the call ${errorContext}: ${reason}`,
    'Deploy the stack again; see that its subnets, security groups and roles are still there.',
  );
}

/** "You’ve reached the limit on the number of vCPUs you can run concurrently": deploying again does not help. */
const isQuotaMessage = (message: string): boolean => /limit on the number of (vCPUs|tasks)/i.test(message);

const createQuotaError = (errorContext: string, message: string) =>
  new NoTaskCapacity(
    `ECS starts no task ${errorContext}: ${message}`,
    'Run the backup again when other tasks have ended, or ask Service Quotas for more vCPUs of Fargate.',
  );

/** Whether ECS is out of capacity. RunTask `failures` and a task's `stoppedReason` use the same wording. */
export const isCapacityFailure = (reason: string): boolean => /^RESOURCE:|capacity is unavailable/i.test(reason);

export const createNoCapacityError = (component: string, reason: string) =>
  new NoTaskCapacity(
    `ECS has no capacity for the dump of ${component} now: ${reason}`,
    'Run the backup again in a few minutes; name subnets of more zones in `vpc` if it happens often.',
  );
