import { DumpTaskRefused, EcsUnavailable, NoTaskCapacity } from '../../core/sets/dump-task.ts';

/** Errors that a retry cannot heal: the stack or the rights must change first. */
const LASTING: readonly string[] = [
  'AccessDeniedException',
  'BlockedException',
  'ClientException',
  'ClusterNotFoundException',
  // The same client token had another order: the stack was deployed between two tries.
  'ConflictException',
  'InvalidParameterException',
  'PlatformTaskDefinitionIncompatibilityException',
  'PlatformUnknownException',
  'UnsupportedFeatureException',
];

/** Calls ECS, and translates its errors. Compares names, because bundles have no error classes. */
export async function callEcs<Output>(about: string, call: () => Promise<Output>): Promise<Output> {
  try {
    return await call();
  } catch (cause) {
    if (!(cause instanceof Error)) throw cause;
    const { name, message } = cause;
    if (isQuota(message)) throw overQuota(about, message);
    if (!LASTING.includes(name))
      throw new EcsUnavailable(`ECS gave no answer ${about}: ${name}`, 'Run the backup again.');
    throw new DumpTaskRefused(
      `ECS refused the call ${about}: ${name}`,
      'Deploy the stack again; see that its subnets, security groups and roles are still there.',
      { cause },
    );
  }
}

/** "You’ve reached the limit on the number of vCPUs you can run concurrently": deploying again does not help. */
const isQuota = (message: string): boolean => /limit on the number of (vCPUs|tasks)/i.test(message);

const overQuota = (about: string, message: string) =>
  new NoTaskCapacity(
    `ECS starts no task ${about}: ${message}`,
    'Run the backup again when other tasks have ended, or ask Service Quotas for more vCPUs of Fargate.',
  );

/** Whether ECS has no capacity now. `failures` and stopped tasks use the same words. */
export const isCapacity = (reason: string): boolean => /^RESOURCE:|capacity is unavailable/i.test(reason);

export const noCapacity = (component: string, reason: string) =>
  new NoTaskCapacity(
    `ECS has no capacity for the dump of ${component} now: ${reason}`,
    'Run the backup again in a few minutes; name subnets of more zones in `vpc` if it happens often.',
  );
