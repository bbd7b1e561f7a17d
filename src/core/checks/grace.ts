/** How long a node, a bucket or a due backup gets before an alarm is raised. Like the three periods of the alarms on AWS. */
export const GRACE_MS = 15 * 60_000;

/** Errors of a run that say only that the node did not answer, or was busy. A later attempt may succeed. */
const PASSING_ERRORS = new Set([
  'DatabaseUnavailable',
  'PostgresToolFailed',
  'TableLocked',
  'DumpGaveWay',
  'HostUnreachable',
  'RequestTimedOut',
  'RpcUnavailable',
  'NodeUnavailable',
  'NodeStarting',
  'LightningSilent',
  'ValidatorFailed',
  'ConsensusStalled',
  'RestoreUnfinished',
]);

export const isPassingError = (name: string): boolean => PASSING_ERRORS.has(name);
