import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { BenchResult } from './result.ts';
import { computeMedian } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(15, 1);

/** Times `ledgerhold --help` against a bare start of Node. Reports the medians of interleaved rounds. */
export async function run(): Promise<BenchResult> {
  const program = join(import.meta.dirname, '../dist/ledgerhold.js');
  const bare: number[] = [];
  const ours: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    bare.push(measureNodeMilliseconds(['-e', '0']));
    ours.push(measureNodeMilliseconds([program, '--help']));
  }
  const oursMedian = computeMedian(ours);
  const peer = computeMedian(bare);
  return {
    name: 'help',
    unit: 'ms',
    ours: oursMedian,
    ratio: oursMedian / peer,
    peer: { name: 'node -e 0', value: peer },
    limit: { name: 'what feels immediate', value: 150 },
  };
}

function measureNodeMilliseconds(args: readonly string[]): number {
  const start = performance.now();
  const { status } = spawnSync(process.execPath, args);
  if (status !== 0) throw new Error(`node ${args.join(' ')} exited with ${status}`);
  return performance.now() - start;
}
