import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { mapAbortable } from '#io/async/map-concurrent.ts';

test('concurrent jobs return their results in the order of their inputs', async () => {
  const work = async (turns: number) => {
    for (let turn = 0; turn < turns; turn++) await setImmediate();
    return turns;
  };
  expect(await mapAbortable([3, 1, 2], work, 3)).toEqual([3, 1, 2]);
});

test('a failed job aborts the running jobs, waits for them to end, and starts no others', async () => {
  const log: string[] = [];
  const work = async (name: string, _: number, signal: AbortSignal) => {
    log.push(`${name} starts`);
    if (name === 'broken') throw new Error('disk full');
    await once(signal, 'abort');
    await setImmediate();
    log.push(`${name} ends: ${signal.reason}`);
    throw new Error('aborted');
  };
  const jobs = mapAbortable(['slow', 'broken', 'queued'], work, 2, { toReason: () => 'given up' });
  await expect(jobs).rejects.toThrow('disk full');
  expect(log).toEqual(['slow starts', 'broken starts', 'slow ends: given up']);
});
