// Simulates scenarios: `node scripts/simulate.ts [COUNT] [FIRST_SEED]`. `SEED=7` repeats one, with the product's log.
import { availableParallelism } from 'node:os';
import { formatFailure, startSimulator } from '#test/support/simulation/run.ts';

const MAX_PRINTED_FAILURES = 3;

const { SEED } = process.env;
const [count = 100_000, first = 1] = SEED === undefined ? process.argv.slice(2).map(Number) : [1, Number(SEED)];
if (![count, first].every((number) => Number.isSafeInteger(number) && number > 0)) {
  console.error('Usage: node scripts/simulate.ts [COUNT] [FIRST_SEED]');
  process.exit(2);
}

const simulator = await startSimulator(Math.min(availableParallelism(), Math.ceil(count / 200)));
const { scenarios, failures, counts } = await simulator.run(
  Array.from({ length: count }, (_, n) => first + n),
  {
    isVerbose: SEED !== undefined,
    onProgress: (sum) =>
      sum.scenarios % 5000 === 0 && console.error(`${sum.scenarios} scenarios, ${sum.failures.length} failed`),
  },
);
await simulator.close();

for (const [oracle, group] of Map.groupBy(failures, (failure) => failure.oracle)) {
  const shortestFirst = group.toSorted((a, b) => a.logLines.length - b.logLines.length);
  for (const failure of shortestFirst.slice(0, MAX_PRINTED_FAILURES)) console.log(`${formatFailure(failure)}\n`);
  console.log(`"${oracle}" fails for the seeds ${shortestFirst.map(({ seed }) => seed).join(' ')}\n`);
}
const { user, system } = process.cpuUsage();
const years = Math.round((counts['days'] ?? 0) / 365);
console.log(
  `${scenarios} scenarios, ${years} years, ${failures.length} failed, ${((user + system) / 1e6).toFixed(1)} s of CPU`,
);
process.exitCode = failures.length === 0 ? 0 : 1;
