import { expect, test } from '@jest/globals';
import { parseAllowedMachine } from '#core/aws/allowed-asl.ts';
import { type ChainLoad, estimateChainCosts, listChainRunStates } from '#core/cost/chain-cost.ts';
import { getRegionPrices } from '#core/cost/prices.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const definition = parseAllowedMachine(loadBuiltWorkflow('chain'));
const { prices } = getRegionPrices('eu-central-1');
/** Four runs a day. */
const chain: ChainLoad = { onAws: true, everySeconds: 21_600, run: { files: 2, bytes: 5e6 }, storedBytes: 1e9 };
const linesOf = (chains: readonly ChainLoad[], secondRegion = false) =>
  estimateChainCosts(
    definition,
    chains,
    { s3: true, days: 30, secondVault: secondRegion ? 'other Region' : undefined },
    prices,
  );

test('the chain backup workflow runs one export task per block range', () => {
  const calls = (isDue: boolean, files: number) =>
    listChainRunStates(definition, isDue, files).flatMap((state) => (state.Type === 'Task' ? [state.Resource] : []));
  const [claim, agree, plan, seal] = ['claimChainSlot', 'agreeEnd', 'planRanges', 'sealChain'].map((n) => `\${${n}}`);
  const file = `\${exportRange}`;
  expect(calls(true, 2)).toEqual([claim, agree, plan, file, file, seal]);
  expect(calls(false, 2)).toEqual([claim]);
});

test('a chain’s monthly cost estimate includes backup runs, hourly schedule checks and block storage', () => {
  const [runs, stored] = linesOf([chain]);
  // 120 runs of 9 states with 6 calls, and 600 looks of 3 states with one.
  expect(runs?.how).toContain('2,880 transitions and 1,320 calls of 120 runs');
  const gibibyteSeconds = 240 * 30 * (1769 / 1024) + (1320 - 240) * 0.5;
  expect(runs?.dollars).toBeCloseTo(2.88 * 0.025 + 1320 * 0.2e-6 + gibibyteSeconds * prices.lambdaPerGibibyteSecond, 6);
  expect(stored?.dollars).toBeCloseTo(1.6 * prices.s3PerGigabyteMonth, 6);
  const [, twice] = linesOf([chain], true);
  expect(twice?.dollars).toBeCloseTo(3.2 * prices.s3PerGigabyteMonth + 0.6 * 0.02, 6);
});

test('the cost estimate for a chain that is backed up outside AWS includes only S3 storage', () => {
  expect(linesOf([{ ...chain, onAws: false }]).map(({ what }) => what)).toEqual(['Chains in S3']);
  expect(linesOf([])).toEqual([]);
});
