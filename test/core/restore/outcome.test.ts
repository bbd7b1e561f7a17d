import { describe, expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { ANSWERED_DOUBT } from '#core/restore/notes/loop.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { concludeRun, describeEnd, readRecoveryOutcome } from '#core/restore/outcome.ts';
import type { StepOutcome } from '#core/restore/run-record.ts';
import { DONE, type RecoveryStep } from '#core/restore/steps.ts';

const at = toInstant(new Date(0));
const positions = { id: 'positions', title: 'none is ahead', remedy: '', read: async () => DONE };
const STEPS: RecoveryStep[] = [
  { id: 'additions', title: 'Upload any keys', action: 'person', isConditional: true },
  { id: 'start', title: 'Start', action: 'person', requires: [positions] },
  { id: 'new-block', title: 'Wait for a new block', action: 'wait', endsOutage: true },
];

const createRecord = (outcomes: Record<string, StepOutcome>) => ({
  steps: STEPS.map(({ id }) => ({ id, at, how: outcomes[id] ?? 'seen' })),
  notes: {},
});

function finish(record: ReturnType<typeof createRecord>) {
  const outcome = readRecoveryOutcome(Object.assign(record, concludeRun(STEPS, record)));
  const end = describeEnd(['bank'], outcome, { hasResumed: outcome.resumedAt !== undefined, isUndo: false });
  return [outcome.outcome, outcome.unchecked.map(({ id }) => id), outcome.resumedAt, end];
}

describe('the outcome of a recovery', () => {
  test.each<[Record<string, StepOutcome>, unknown[]]>([
    [{ additions: 'confirmed' }, ['observed', [], at, 'Recovered bank']],
    [{ start: 'confirmed' }, ['confirmed', ['start'], at, 'Recovered bank']],
    [{ 'new-block': 'skipped' }, ['confirmed', ['new-block'], undefined, 'Restored and started bank']],
    [
      { start: 'confirmed', 'new-block': 'confirmed' },
      ['confirmed', ['start', 'new-block'], undefined, 'Restored bank'],
    ],
  ])('claims only what was seen after %j', (outcomes, expected) => {
    expect(finish(createRecord(outcomes))).toEqual(expected);
  });

  test('a condition that a person has answered is unchecked', () => {
    const record = createRecord({});
    openNotes(record).set(ANSWERED_DOUBT, 'positions', 'doubt');
    expect(finish(record).slice(0, 2)).toEqual(['confirmed', ['positions']]);
  });

  test('the time in an earlier release’s record does not count if it may rest on a confirmation', () => {
    const read = (how: StepOutcome) => readRecoveryOutcome({ ...createRecord({ 'new-block': how }), recoveredAt: at });
    expect([read('seen').resumedAt, read('confirmed').resumedAt]).toEqual([at, undefined]);
  });
});
