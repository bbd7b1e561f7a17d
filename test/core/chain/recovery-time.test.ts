import { expect, test } from '@jest/globals';
import { estimateRecoveryTime, isRecoverySlow } from '#core/chain/recovery-time.ts';
import type { StoredState } from '#core/chain/stored-state.ts';
import { toInstant } from '#core/names.ts';

const endedAt = toInstant(new Date(0));
const buildTest = (name: string) => ({
  endedAt,
  rtoMilliseconds: 12_000,
  steps: [{ name, milliseconds: 2000, outcome: 'passed' as const, text: '' }],
});

test('without stored state, only the import’s share of the last test grows with the chain', () => {
  expect(estimateRecoveryTime(50_000, undefined, buildTest('import blocks 0 to 999')).seconds).toBe(110);
});

test('with stored state, only the blocks after it count', () => {
  const times = { startMilliseconds: 30_000, importMilliseconds: 2e6 };
  const state = { ...times, head: { number: 999_999 }, archive: { encodings: ['zstd', 'age'] } } as StoredState;
  expect(estimateRecoveryTime(1_004_999, state, undefined)).toMatchObject({ seconds: 40, needsKey: true });
});

test('the time is unknown if the last test began with a state that is gone, which is slow only for a long chain', () => {
  const times = [2000, 2e6].map((last) => estimateRecoveryTime(last, undefined, buildTest('import blocks 900 to 999')));
  expect(times.map(({ seconds }) => seconds)).toEqual([null, null]);
  expect(times.map(isRecoverySlow)).toEqual([false, true]);
});
