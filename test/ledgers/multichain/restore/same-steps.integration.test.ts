import { expect, test } from '@jest/globals';
import { recovery } from '#test/support/multichain/multichain-lab.ts';
import { listStepLines, RELEASED_STEPS } from '#test/support/restore/released-steps.ts';

test('the recovery of a miner has the steps and conditions of 0.13.0', () => {
  expect(listStepLines(recovery)).toEqual(RELEASED_STEPS['MultiChain']);
});
