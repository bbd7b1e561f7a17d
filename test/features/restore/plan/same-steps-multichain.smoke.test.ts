import { expect, test } from '@jest/globals';
import { recovery } from '../../../support/restore/multichain-lab.ts';
import { listStepLines, RELEASED_STEPS } from '../../../support/restore/released-steps.ts';

test('the recovery of a miner has the steps and conditions of 0.13.0', () => {
  expect(listStepLines(recovery)).toEqual(RELEASED_STEPS['MultiChain']);
});
