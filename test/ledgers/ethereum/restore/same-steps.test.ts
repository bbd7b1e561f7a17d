import { expect, test } from '@jest/globals';
import { listChainSteps } from '#ledgers/ethereum/restore/steps.ts';
import { ChainWorld } from '#test/support/restore/chain-world.ts';
import { listStepLines, RELEASED_STEPS } from '#test/support/restore/released-steps.ts';

test.each(['halted', 'running'] as const)('a validator of a %s network has the steps of 0.13.0', async (network) => {
  await using world = new ChainWorld(network);

  const steps = listChainSteps(await world.prepareJob());

  expect(listStepLines({ steps })).toEqual(RELEASED_STEPS[`Ethereum, ${network}`]);
});
