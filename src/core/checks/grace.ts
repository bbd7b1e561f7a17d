import { isUnanswered } from '../sets/unanswered.ts';

/** How long a node, a bucket or a due backup gets before an alarm is raised. Like the three periods of the alarms on AWS. */
export const GRACE_MS = 15 * 60_000;

/** Besides a node that does not answer: one that is busy, went away during the run, or is being restored. */
const PASSING_ERRORS = [
  'PostgresToolFailed',
  'TableLocked',
  'TableChanged',
  'DumpGaveWay',
  'ConsensusStalled',
  'RestoreUnfinished',
];

/** Whether a later attempt at a run that failed with this error may succeed without a person. */
export const isPassingError = (name: string): boolean => isUnanswered(name) || PASSING_ERRORS.includes(name);
