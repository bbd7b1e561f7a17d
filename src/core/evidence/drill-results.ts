import { parseSetSeq } from '../names.ts';
import { type DrillRecord, findDecidingStep } from '../sets/drill.ts';
import { DAMAGE_ERRORS, type Result } from './record.ts';

/** The steps that load a backup. The others depend on trusted keys, on this machine or on the node's software. */
const LOADING_STEP = /^(?:restore |open |import |check positions|check the head|read the databases)/;

/** What a drill says about its backup. A damaged file is no failed restore: it is mended by putting the file back. */
export function toRestoreResults(drill: Omit<DrillRecord, 'signer'>): Extract<Result, { kind: 'restore' }>[] {
  const seq = parseSetSeq(drill.set);
  if (drill.outcome === 'passed') return drill.rtoMilliseconds > 0 ? [{ kind: 'restore', seq }] : [];
  const { name = '', outcome, text = '' } = findDecidingStep(drill.steps) ?? {};
  const isDamage = [...DAMAGE_ERRORS, 'DrillSnapshotGone'].some((error) => text.startsWith(`${error}:`));
  // All its rows come back, so a plan must not lose them for an older backup. The drill's own record raises the alarm.
  const isIncomplete = text.startsWith('RestoreIncomplete:');
  const isToBlame = outcome === 'failed' && LOADING_STEP.test(name) && !isDamage && !isIncomplete;
  return isToBlame ? [{ kind: 'restore', seq, failure: `${name}: ${text}` }] : [];
}
