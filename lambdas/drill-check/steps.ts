import type { Clock } from '../../src/core/ports.ts';
import { type DrillRecord, decidingStep } from '../../src/core/sets/drill.ts';
import { asEnd, type Ended } from '../drill-ends.ts';

export type Step = DrillRecord['steps'][number];

/** The steps of a drill. */
export interface Steps {
  readonly all: readonly Step[];
  /** Does a step and measures its time from `since`. Does nothing if an earlier step did not pass. */
  take(name: string, since: Date, work: () => Promise<Ended>): Promise<void>;
}

export function stepsBy(clock: Clock): Steps {
  const all: Step[] = [];
  return {
    all,
    take: async (name, since, work) => {
      if (all.some(({ outcome }) => outcome !== 'passed')) return;
      const ended = await work().catch(asEnd);
      all.push({ name, milliseconds: Math.max(0, clock.now().getTime() - since.getTime()), ...ended });
    },
  };
}

/** The step that decides how the drill has ended. */
export function worst(steps: readonly Step[]): Step {
  const step = decidingStep(steps);
  if (step === undefined) throw new TypeError('a drill has at least one step');
  return step;
}
