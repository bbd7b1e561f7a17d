/**
 * The seeds for a model test: 1 to `usual`, or `LEDGERHOLD_TIMES` times as many (`npm run test:model:long`). `SEED`
 * selects a single one, to repeat a failed run.
 */
export function listSeeds(usual: number): readonly number[] {
  const { SEED, LEDGERHOLD_TIMES = '1' } = process.env;
  if (SEED !== undefined) return [Number(SEED)];
  return Array.from({ length: usual * Number(LEDGERHOLD_TIMES) }, (_, n) => n + 1);
}
