import { parseSetSeq } from '../names.ts';
import { type DrillRecord, findDecidingStep } from '../sets/drill.ts';
import { getStepText } from '../sets/drill-step-labels.ts';
import { parseErrorName } from '../text/released.ts';
import { DAMAGE_ERRORS, type Result } from './record.ts';

type Step = DrillRecord['steps'][number];

/** Older records have only a step's name, and the error's name at the start of its text. */
const parseOldStep = ({ name, text }: Step): Pick<Step, 'kind' | 'error'> => ({
  kind: /^(?:restore |open |import |check positions|check the head|read the databases)/.test(name) ? 'load' : 'prepare',
  error: parseErrorName(text),
});

/** After `RestoreIncomplete` all rows are back, so a plan must not lose them for an older backup. The drill's record alarms. */
const NOT_TO_BLAME = [...DAMAGE_ERRORS, 'DrillSnapshotGone', 'SnapshotGone', 'RestoreIncomplete'];

/** What a drill says about its backup. A damaged file is no failed restore: it is mended by putting the file back. */
export function toRestoreResults(drill: Omit<DrillRecord, 'signer'>): Extract<Result, { kind: 'restore' }>[] {
  const seq = parseSetSeq(drill.set);
  if (drill.outcome === 'passed') return drill.rtoMilliseconds > 0 ? [{ kind: 'restore', seq }] : [];
  const step = findDecidingStep(drill.steps);
  if (step?.outcome !== 'failed') return [];
  const { kind, error = '' } = step.kind === undefined ? parseOldStep(step) : step;
  if ((kind !== 'load' && kind !== 'open' && kind !== 'check') || NOT_TO_BLAME.includes(error)) return [];
  return [
    { kind: 'restore', seq, failure: `${step.name}: ${getStepText(step)}`, ...(step.data && { data: step.data }) },
  ];
}
