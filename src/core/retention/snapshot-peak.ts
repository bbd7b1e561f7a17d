/** The snapshots that exist beside those that a policy keeps: for restore tests, the read-back and runs in progress. */

import { MAX_DRILL_HOURS } from '../drills/copies.ts';
import type { RetentionPolicy } from '../sets/retention-policy.ts';
import { listProtectedAges, type ProvenBackups } from './protected-backups.ts';

const HOUR = 3600;
const DAY = 86_400;

export interface TimedNode {
  readonly everySeconds: number;
  readonly keep: RetentionPolicy;
  /** Days between its restore tests. Default: it has none. */
  readonly testEveryDays?: number | undefined;
  /** How long a run takes, with its wait for a shared server. Default: no time. */
  readonly runSeconds?: number | undefined;
}

/** The newest backups that the policy keeps without a gap. An older one is kept only if it happens to end a period. */
function countRecentSets({ everySeconds, keep }: TimedNode): number {
  const { keepLast = 0, within = 0, daily = 0, weekly = 0 } = keep;
  const ofDays = everySeconds >= DAY ? daily : 0;
  const ofWeeks = everySeconds >= 7 * DAY ? weekly : 0;
  return Math.max(keepLast, Math.floor(within / everySeconds) + 1, ofDays, ofWeeks);
}

const countProtectedSets = (node: TimedNode, proven: ProvenBackups): number =>
  listProtectedAges(proven).filter((age) => age >= countRecentSets(node)).length;

/** When a run starts: the age of the backup that was the newest this long ago. */
const getAgeAtRunStart = ({ everySeconds, runSeconds = 0 }: TimedNode, seconds: number): number =>
  Math.ceil((seconds + runSeconds) / everySeconds) - 1;

/** The longest test, and the hour until retention runs. */
const TEST_SECONDS = (MAX_DRILL_HOURS + 1) * HOUR;

/** What stays because it has passed a restore test, until the next test has passed. */
export function countTestedSets(node: TimedNode): number {
  if (node.testEveryDays === undefined) return 0;
  return countProtectedSets(node, { tested: getAgeAtRunStart(node, node.testEveryDays * DAY + TEST_SECONDS) });
}

/** Retention runs every hour, so this many backups come between two of its runs. */
export const countSetsPerHour = ({ everySeconds }: Pick<TimedNode, 'everySeconds'>): number =>
  Math.ceil(HOUR / everySeconds);

/** What is added if retention comes just before a run ends, and just before the hourly read-back. */
export function countLateSets(node: TimedNode): number {
  const inProgress = getAgeAtRunStart(node, HOUR) + 1 - countSetsPerHour(node);
  const read = getAgeAtRunStart(node, 2 * HOUR) - getAgeAtRunStart(node, HOUR);
  return inProgress + countProtectedSets(node, { read });
}

/**
 * For which share of a day a slow restore test holds a backup that the policy has let go. The tests are spread over the
 * day, so this is also the share of the nodes that have one such backup at the same time.
 */
export function getHeldShareOfDay(node: TimedNode): number {
  if (node.testEveryDays === undefined) return 0;
  if (countProtectedSets(node, { held: getAgeAtRunStart(node, TEST_SECONDS) }) === 0) return 0;

  const heldSeconds = TEST_SECONDS + (node.runSeconds ?? 0) - countRecentSets(node) * node.everySeconds;
  return Math.min(1, heldSeconds / DAY);
}
