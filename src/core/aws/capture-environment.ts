import type { CaptureSources } from './capture-sources.ts';

/** Lambda's limit for all variables of a function. It measures them as one JSON object, so quotes in a value count twice. */
export const ENVIRONMENT_LIMIT = 4_096;

/** Bytes of the Lambda's other environment variables (bucket, lock, key ARN), not counting the network's name. */
const OTHER_BYTES = 335;

/** The length of an ECS cluster's or task definition's ARN, not counting the network's name in it. */
const ARN_BYTES = 108;

/** The subnets and security groups of each node's dump tasks. Has no ARNs: they are known only after deployment. */
export type TaskPlacements = Readonly<
  Record<string, { readonly subnets: readonly string[]; readonly securityGroups: readonly string[] }>
>;

/** Size of the environment of the step that starts these captures. */
export function computeCaptureEnvironmentBytes(
  network: string,
  captures: CaptureSources,
  placements: TaskPlacements = {},
): number {
  const arn = 'x'.repeat(ARN_BYTES + network.length);
  const tasks = Object.entries(placements).map(([node, { subnets, securityGroups }]) => [
    node,
    { cluster: arn, taskDefinition: arn, subnets, securityGroups },
  ]);
  const variables = { CAPTURES: JSON.stringify(captures), DUMP_PLACES: JSON.stringify(Object.fromEntries(tasks)) };
  return new TextEncoder().encode(JSON.stringify(variables)).length + OTHER_BYTES + network.length;
}
