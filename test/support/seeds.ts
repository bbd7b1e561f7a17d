import { jest, test } from '@jest/globals';

/** How many times as many runs as by default a seeded test makes. The nightly workflow raises it. */
export const TIMES = Number(process.env['LEDGERHOLD_TIMES'] ?? 1);
// Otherwise a model test would pass without a single run.
if (!Number.isInteger(TIMES) || TIMES < 1) throw new Error('LEDGERHOLD_TIMES must be a whole number, 1 or more');

/** Whether to add further versions and larger sizes. This long run is the nightly one, of both tiers. */
export const IS_LONG_RUN = TIMES > 1;

/** Further rows of a table, which repeat what other rows or files show by default. */
export const onlyInLongRun = <const Row>(...rows: Row[]): Row[] => (IS_LONG_RUN ? rows : []);

/** A whole test that repeats what others show by default. No later test of its file may depend on it. */
export function testInLongRun(...definition: Parameters<typeof test>): void {
  if (IS_LONG_RUN) test(...definition);
}

/**
 * The seeds for a model test: `usual` times `TIMES` of them, counting up from the seed that Jest prints. `SEED` selects
 * a single one, to repeat a failed run.
 */
export function listSeeds(usual: number): readonly number[] {
  const { SEED } = process.env;
  if (SEED !== undefined) return [Number(SEED)];
  return Array.from({ length: usual * TIMES }, (_, n) => jest.getSeed() + n);
}
