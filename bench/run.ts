import { globSync } from 'node:fs';
import { LedgerholdError } from '#core/errors.ts';
import type { BenchResult } from './result.ts';
import { CannotRun, listMissingPrograms } from './support/requirements.ts';

/** Each file here exports `run`, and is a benchmark named after its path: `verify/seals.ts` is `verify-seals`. */
const FILES = new Map(
  globSync('**/*.ts', { cwd: import.meta.dirname, exclude: ['support/**', 'run.ts', 'result.ts'] }).map((file) => [
    file.slice(0, -'.ts'.length).replace('/', '-'),
    file,
  ]),
);
const NAMES = [...FILES.keys()].sort();

const [name, ...flags] = process.argv.slice(2);
if (name === undefined) {
  console.log(NAMES.join('\n'));
} else if (NAMES.includes(name)) {
  await runBenchmark(name).then((result) => printResult(result, flags.includes('--json')), reportFailure);
} else {
  console.error(`there is no benchmark ${name}; there are ${NAMES.join(', ')}`);
  process.exitCode = 2;
}

async function runBenchmark(benchmark: string): Promise<BenchResult> {
  const missing = await listMissingPrograms(benchmark);
  if (missing.length > 0) throw new CannotRun(missing.join('\n'));

  const { run } = (await import(`./${FILES.get(benchmark)}`)) as { run: () => Promise<BenchResult> };
  return run();
}

/** An error that says what to do, such as how to install PostgreSQL, needs no stack trace. */
function reportFailure(error: unknown): void {
  if (!(error instanceof CannotRun || error instanceof LedgerholdError)) throw error;

  console.error(error.message);
  if (error instanceof LedgerholdError) console.error(error.remedy);
  process.exitCode = 2;
}

/** The last line printed is always the result as JSON, with or without `--json`. */
function printResult(result: BenchResult, json: boolean): void {
  const { unit, ours, peer, ratio, limit } = result;
  const printLine = (who: string, value: number) => console.log(`${who.padEnd(40)} ${value.toFixed(2)} ${unit}`);
  if (!json) {
    printLine('ours', ours);
    printLine(peer.name, peer.value);
    if (limit !== undefined) printLine(limit.name, limit.value);
    console.log(`${'ours / peer'.padEnd(40)} ${ratio.toFixed(3)}`);
  }
  console.log(JSON.stringify(result));
}
