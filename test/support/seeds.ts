/**
 * The seeds of a model's runs: `usual` of them, `LEDGERHOLD_TIMES` times as many for a long look (`npm run test:model:long`), or the one that
 * `SEED` names, to see a failed run again.
 */
export function listSeeds(usual: number): readonly number[] {
  const { SEED, LEDGERHOLD_TIMES = '1' } = process.env;
  if (SEED !== undefined) return [Number(SEED)];
  return Array.from({ length: usual * Number(LEDGERHOLD_TIMES) }, (_, n) => n + 1);
}
