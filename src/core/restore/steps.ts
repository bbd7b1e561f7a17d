import * as z from 'zod';
import { type LedgerholdError } from '../errors.ts';
import type { StepKind } from '../sets/drill.ts';
import { Command } from './plan.ts';

/** What a step's check has seen. `detail` says what is missing, or why the check cannot tell. */
export interface StepCheck {
  readonly state: 'done' | 'not-done' | 'unknown';
  readonly detail?: string | undefined;
  /** Changes while the node advances, such as its height. A time limit counts from the last change. */
  readonly progress?: string | undefined;
  /** For a condition that does not hold: it may again by itself, so the run waits instead of going back. */
  readonly isPassing?: boolean | undefined;
  /** For a condition that lets the run continue although it could not be read: a dry run does not list it as passed. */
  readonly isUnchecked?: boolean | undefined;
  /** The check has failed in a way that says nothing about its subject, as with a refused login. */
  readonly unread?: LedgerholdError | undefined;
}

export const DONE: StepCheck = { state: 'done' };
export const notDone = (detail?: string): StepCheck => ({ state: 'not-done', detail });
export const cannotTell = (detail?: string): StepCheck => ({ state: 'unknown', detail });

/** What must hold just before an act. It is read from the world: the journal says what we did, never what is true. */
export interface Condition<Reader = unknown, Actor = Reader> {
  /** Unique in its recovery. With `--done ID`, a person answers for a condition whose `read` cannot tell. */
  readonly id: string;
  /** Completes "Make sure that", such as "bank is down". */
  readonly title: string;
  /**
   * Changes nothing, and rejects if it cannot read its facts. An `external` error or a refused login is waited out, or
   * a person answers for it. Other errors end the run.
   */
  readonly read: (reader: Reader) => Promise<StepCheck>;
  /** The one next step if it does not hold and cannot be restored, as a sentence. */
  readonly remedy: string;
  /** The ids of the steps that are done again to restore it. Only where that loses nothing. */
  readonly restoredBy?: readonly string[] | undefined;
  /** How often one process does those steps again before it refuses. Default: twice. */
  readonly maxRestores?: number | undefined;
  /** The id of a step that asks the same. Its confirmation stands in if `read` cannot tell, and its skip waives this. */
  readonly answeredBy?: string | undefined;
  /** The id of a later manual step that keeps `read` from telling for a while. Its `--done` answers that doubt too. */
  readonly obscuredBy?: string | undefined;
  /** `read` sees only signs. So what we ran of `restoredBy` is run again after an interruption or a person's step. */
  readonly isPartial?: boolean | undefined;
  /** It must hold for some seconds on end, and no skip waives it. */
  readonly mustLast?: boolean | undefined;
  /** If it does not hold, the step is not refused but left to a person, who reads `remedy` first. */
  readonly leavesToPerson?: boolean | undefined;
  /** A restore test reads it too. Only if it needs nothing but the restored files. */
  readonly test?: true;
  /** The step's own action can break it, so it is also read while the run waits for that action's effect. */
  readonly isWatched?: boolean | undefined;
  /**
   * Limits the harm before a run refuses. Only what loses nothing, and what a continued run takes back. May resolve
   * to a sentence that says what was done, which goes before the remedy.
   */
  readonly contain?: ((actor: Actor) => Promise<string> | Promise<void>) | undefined;
}

/**
 * One step of a recovery. The same list is carried out, tested and printed. No step begins before all earlier ones
 * are done. `Reader` and `Actor` are what checks and actions get.
 */
export interface RecoveryStep<Reader = unknown, Actor = Reader> {
  /** Unique in its list, and the same each time that the list is built from one plan. */
  readonly id: string;
  readonly title: string;
  /** How to do it by hand. */
  readonly directions?: readonly Command[];
  /**
   * A function is our own work, and must be safe to repeat. `commands` runs the directions in a shell, so they must come
   * from the config, never from a plan's text. `wait`: it happens by itself.
   */
  readonly action: ((actor: Actor) => Promise<void>) | 'commands' | 'person' | 'wait';
  /**
   * Changes nothing. An `external` error counts as not done. Without a check, an action that succeeds is enough, and a
   * person is asked.
   */
  readonly check?: ((reader: Reader) => Promise<StepCheck>) | undefined;
  /**
   * Read in order before the action, and while the run waits for this step, unless its check says done. Those of the last
   * step are read once more at the end. A run continues after the last step with this field that it has done, so what
   * must still hold of the steps up to there is a condition of later ones.
   */
  readonly requires?: readonly Condition<Reader, Actor>[] | undefined;
  /**
   * Read like `requires`, and also during the action, where a failure is contained. They do not decide after which step
   * a run continues.
   */
  readonly watches?: readonly Condition<Reader, Actor>[] | undefined;
  /** Without it, the run's `--timeout` limits the wait for this step. */
  readonly timeLimit?: StepTimeLimit<Reader> | undefined;
  /** A restore test carries it out too. Without this, the test records it as left out. */
  readonly test?: StepTest<Actor> | undefined;
  /** Our own action runs the commands among the directions, so a person sees them before the first change. */
  readonly runsCommands?: boolean;
  /** The action runs once even if the check says done, because the check sees only a part of its work. */
  readonly alwaysActs?: boolean;
  /** The id of a later step. Whoever says with `--done` that it is done says so of this one too. */
  readonly impliedBy?: string;
  /** A person may go on without it, with `--skip`. Never for a step that prevents a fork. */
  readonly isSkippable?: boolean;
  /** Its title says when there is something to do, which is seldom. So a run shows its directions only on request. */
  readonly isConditional?: boolean;
  /** The ledger moves again. The last such step ends the recovery time. */
  readonly endsOutage?: boolean;
  /**
   * The list of the plan file that has the directions. `check`: it needs no earlier change and makes none, so a dry run
   * carries it out, and a run that continues repeats its action.
   */
  readonly phase?: 'check' | 'stop' | 'restore' | 'archive' | 'start' | 'backup';
}

/** Replaces the run's time limit for one step. It too counts from the last change of the check's `progress`. */
export interface StepTimeLimit<Reader> {
  readonly seconds: number;
  /** The state of the check that it limits. With `unknown`, the run asks nobody, and `not-done` keeps the run's limit. */
  readonly state: 'not-done' | 'unknown';
  /** When the time is up, the run stops at the step, or continues without it. */
  readonly onTimeout: 'stop' | 'continue';
  /** Notes what remains undone, before the run continues. */
  readonly noteTimeout?: (reader: Reader) => Promise<void>;
}

export interface StepTest<Actor> {
  /** Its name in the test's record. Absent if it works through the temporary target, which names its own work. */
  readonly name?: string;
  readonly kind?: StepKind;
  /** The step's action without what would touch the live node. Default: all of it. May resolve to a text for the record. */
  readonly action?: (actor: Actor) => Promise<string> | Promise<void>;
}

/** Puts `conditions` before those that each step has. */
export const guardSteps = <Reader, Actor>(
  conditions: readonly Condition<Reader, Actor>[],
  steps: readonly RecoveryStep<Reader, Actor>[],
): RecoveryStep<Reader, Actor>[] =>
  steps.map((step) => ({ ...step, requires: [...conditions, ...(step.requires ?? [])] }));

/** A step as it is printed. */
export const ListedStep = z.object({
  id: z.string(),
  title: z.string(),
  by: z.enum(['ledgerhold', 'commands', 'person', 'wait']),
  directions: z.array(Command),
});
export type ListedStep = z.infer<typeof ListedStep>;

export const CheckedStep = ListedStep.pick({ id: true, title: true }).extend({
  state: z.enum(['done', 'not-done', 'unknown']),
  detail: z.string().optional(),
});
export type CheckedStep = z.infer<typeof CheckedStep>;

export const toListedStep = ({ id, title, action, directions = [] }: RecoveryStep<never>): ListedStep => ({
  id,
  title,
  by: typeof action === 'function' ? 'ledgerhold' : action,
  directions: [...directions],
});

/** A direction that is no command. Plan files have it as a shell comment. */
export const byHand = (what: string, why: string): Command => ({ run: `# ${what}`, why });

export const isByHand = ({ run }: Command): boolean => run.startsWith('# ');

export const listDirections = (steps: readonly RecoveryStep<never>[], ...phases: RecoveryStep['phase'][]): Command[] =>
  steps.flatMap(({ phase, directions = [] }) => (phases.includes(phase) ? directions : []));
