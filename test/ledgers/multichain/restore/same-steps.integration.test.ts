import { expect, test } from '@jest/globals';
import { recovery } from '#test/support/multichain/multichain-lab.ts';
import { listStepLines, RELEASED_STEPS } from '#test/support/restore/released-steps.ts';

test('the recovery of a miner has the steps and conditions of 0.13.0', () => {
  const [first, ...steps] = listStepLines(recovery);

  // The conditions before the stop are an addition.
  expect(first).toBe('first: logins old-node-gone');
  expect(steps).toEqual(RELEASED_STEPS['MultiChain']?.slice(1));
});
