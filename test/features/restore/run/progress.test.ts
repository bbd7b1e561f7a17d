import { afterEach, expect, jest, test } from '@jest/globals';
import { openNotes } from '#core/restore/notes/notes.ts';
import { describeOpenRun } from '#core/restore/open-step.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import type { Run, Step } from '#features/restore/contracts/recovery.ts';
import type { Journal } from '#features/restore/records/journal.ts';
import { runRecordedSteps } from '#features/restore/run/progress.ts';

afterEach(() => void jest.useRealTimers());

test('a recovery records its open step, renews that while it acts, and names --done where no check can tell', async () => {
  jest.useFakeTimers();
  const record = { nodes: ['bank'], state: 'running', steps: [], notes: {} } as unknown as RunRecord;
  const describe = () => describeOpenRun('bank', 'ann', record);
  const saved: string[] = [];
  const journal: Journal = {
    record,
    assertOwn: async () => {},
    save: async (change) => {
      Object.assign(record, change);
      saved.push(describe().text.replace(/.* at step /, ''));
    },
  };
  const steps = [
    { id: 'data', title: 'Restore', action: () => jest.advanceTimersByTimeAsync(11 * 60_000) },
    { id: 'fence', title: 'Stop it', action: 'person' },
  ] as unknown as Step[];
  const ctx = { clock: { now: () => new Date() }, signal: AbortSignal.any([]) };
  await runRecordedSteps({ steps }, { ctx, notes: openNotes(record) } as unknown as Run, journal, {
    timeoutSeconds: 0,
  });
  await jest.advanceTimersByTimeAsync(3_600_000);
  expect(saved).toEqual(['data (1 of 2: Restore)', 'data (1 of 2: Restore)', 'fence (2 of 2: Stop it)']);
  record.state = 'stopped';
  expect(describe().remedy).toContain('`ledgerhold restore run --node bank --done fence --fenced`');
});
