import { parseArgs } from 'node:util';
import { FaultSimulation } from '#test/fakes/lightning/faults.ts';

/** Number of faults injected into one node, before its state is restored and the next run begins. */
const FAULTS_PER_RUN = 200;

const { values } = parseArgs({
  options: {
    times: { type: 'string', default: '10000' },
    /** The seed of the first run. Each later run uses the next number. */
    seed: { type: 'string', default: '1' },
    /** Uses a plugin that acknowledges writes too early, to verify that the simulation detects it. */
    careless: { type: 'boolean', default: false },
  },
});

const faults: Record<string, number> = {};
const harm: Record<string, number> = {};
const total = { changes: 0, restores: 0, faults, harm };
const add = (sum: Record<string, number> = {}, more: Readonly<Record<string, number>>): void => {
  for (const [name, count] of Object.entries(more)) sum[name] = (sum[name] ?? 0) + count;
};
const isHarmed = (counts: Readonly<Record<string, number>> = {}) => Object.values(counts).some((count) => count > 0);

let seed = Number(values.seed);
for (let remaining = Number(values.times); remaining > 0; remaining -= FAULTS_PER_RUN, seed += 1) {
  const run = await FaultSimulation.live(seed, Math.min(FAULTS_PER_RUN, remaining), values.careless);
  add(faults, run.faults);
  add(harm, { ...run.harm });
  total.changes += run.changes;
  total.restores += run.restores;
  if (isHarmed({ ...run.harm })) process.stderr.write(`seed ${seed}: ${JSON.stringify(run.harm)}\n`);
}
process.stdout.write(`${JSON.stringify(total, undefined, 2)}\n`);
process.exitCode = isHarmed(harm) ? 1 : 0;
