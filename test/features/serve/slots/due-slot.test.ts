import { expect, test } from '@jest/globals';
import { backUpInFreeSlot, hasBackupForDueSlot } from '#features/serve/slots/due-slot.ts';
import type { RunResult } from '#features/serve/slots/slot-work.ts';

test('a scheduled backup runs again if the clock is turned back and its time comes a second time', async () => {
  const log: { value: { slot: string; sealedAt: string } }[] = [];
  async function* readNewestFirst() {
    yield* log.toReversed();
  }
  const tick = async (hour: string) => {
    const due = `2026-11-21T${hour}:00:00Z`;
    const sealedAt = `2026-11-21T${hour}:00:30Z`;
    const hasBackup = () => hasBackupForDueSlot(readNewestFirst(), due, new Date(sealedAt));
    const backUp = async (slot: string): Promise<RunResult> => {
      if (log.some(({ value }) => value.slot === slot)) return { outcome: 'already' };
      log.push({ value: { slot, sealedAt } });
      return { outcome: 'sealed', set: 'a/1', verdict: 'proven' };
    };
    if (!(await hasBackup())) await backUpInFreeSlot(due, backUp, hasBackup);
  };
  for (const hour of ['10', '11', '10', '10', '11', '11', '12']) await tick(hour);
  expect(log.map(({ value }) => value.slot.slice(11, 19))).toEqual([
    '10:00:00',
    '11:00:00',
    '10:00:01',
    '11:00:01',
    '12:00:00',
  ]);
});
