import type { CaptureSources } from './capture-sources.ts';

/** Lambda's limit for all variables of a function. It measures them as one JSON object, so quotes in a value count twice. */
export const ENVIRONMENT_LIMIT = 4_096;

/** The variables besides `CAPTURES` and `DUMP_PLACES`, without the network's name: bucket, lock, and a key's ARN. */
const OTHER_BYTES = 335;

/** ARN of a cluster or task definition, without the network's name. */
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
