import type { Clock } from '#core/ports.ts';
import { type DrillRecord, findDecidingStep, type StepKind } from '#core/sets/drill.ts';
import { type DrillStepResult, toStepResultOrRethrow } from '../shared/drill-results.ts';

export type RecordedStep = DrillRecord['steps'][number];

/** Runs the steps of a drill and collects their results. */
export interface StepRecorder {
  readonly all: readonly RecordedStep[];
  /** Runs a step and measures its duration from `since`. Skipped if an earlier step did not pass. */
  run(kind: StepKind, name: string, since: Date, work: () => Promise<DrillStepResult>): Promise<void>;
}

export function createStepRecorder(clock: Clock): StepRecorder {
  const all: RecordedStep[] = [];
  return {
    all,
    run: async (kind, name, since, work) => {
      if (all.some(({ outcome }) => outcome !== 'passed')) return;
      const ended = await work().catch(toStepResultOrRethrow);
      all.push({ name, kind, milliseconds: Math.max(0, clock.now().getTime() - since.getTime()), ...ended });
    },
  };
}

/** Returns the step that determines the drill's outcome. Throws if there are no steps. */
export function requireDecidingStep(steps: readonly RecordedStep[]): RecordedStep {
  const step = findDecidingStep(steps);
  if (step === undefined) throw new TypeError('a restore test has at least one step');
  return step;
}
