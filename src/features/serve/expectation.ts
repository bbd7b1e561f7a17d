import type { Replacement } from '../../core/chain/observations.ts';
import { getErrorMessage } from '../../core/errors.ts';
import { type Schedule, toSlot } from '../../core/schedule.ts';

/** When a node must have a new set. */
export interface Expectation {
  /** False: the age of its sets raises no alarm. */
  readonly enabled: boolean;
  readonly schedule: Schedule;
  /** The newest slot that is due. */
  readonly slot: Date | undefined;
  /** When these settings were made; undefined: they are the config's. */
  readonly since: Date | undefined;
}

/** A node and when its runs are due. */
export interface ServedNode {
  readonly name: string;
  readonly schedule: Schedule;
  /** For a chain: reads its current settings. Absent: `schedule` holds. */
  readonly expect?: (now: Date) => Promise<Expectation>;
  /** For a chain: the slot that continues after a run reached its limit, if there is one. */
  readonly goesOn?: () => Promise<Date | undefined>;
  /** For a chain: final blocks that a recent run, also one by hand, has found replaced. */
  readonly findReplacement?: (now: Date) => Promise<Replacement | undefined>;
}

/** The slot to work on: the one that is due, or a later one that continues an unfinished run. */
export async function slotMeant({ name, goesOn }: ServedNode, due: Date, log: (line: string) => void): Promise<Date> {
  try {
    const next = await goesOn?.();
    return next !== undefined && next > due ? next : due;
  } catch (error) {
    log(`${name}: its newest run cannot be read: ${getErrorMessage(error)}`);
    return due;
  }
}

/** If the settings cannot be read, no run starts, but the age is still checked by the config's schedule. */
export async function expectationOf(
  { name, schedule, expect }: ServedNode,
  now: Date,
  log: (line: string) => void,
): Promise<Expectation> {
  if (expect === undefined) return { enabled: true, schedule, slot: schedule.last(now), since: undefined };
  try {
    return await expect(now);
  } catch (error) {
    log(`${name}: its settings cannot be read: ${getErrorMessage(error)}`);
    return { enabled: true, schedule, slot: undefined, since: undefined };
  }
}

/** Is a later slot due already, because the settings have changed? */
export async function isAnotherDue(
  node: ServedNode,
  slot: string,
  now: Date,
  log: (line: string) => void,
): Promise<boolean> {
  if (node.expect === undefined) return false;
  const due = (await expectationOf(node, now, log)).slot;
  return due !== undefined && toSlot(due) > slot;
}
