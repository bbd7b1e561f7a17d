import { expect, test } from '@jest/globals';
import { build } from '#test/support/lightning/lightning-lab.ts';
import { listStepLines, RELEASED_STEPS } from '#test/support/restore/released-steps.ts';

test('a recovery from the replica has the steps and conditions of 0.13.0', async () => {
  expect(listStepLines(await build())).toEqual(RELEASED_STEPS['Lightning from its replica']);
});

test('a recovery that closes the channels has the steps and conditions of 0.13.0', async () => {
  const recovery = await build({ accept: ['close-channels'] });

  expect(listStepLines(recovery)).toEqual(RELEASED_STEPS['Lightning that closes its channels']);
});
