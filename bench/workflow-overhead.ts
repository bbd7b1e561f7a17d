import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createBackupRuntime } from '#features/backup/runtime/backup.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { buildToyRun, createToySteps, generateKeys, toyProtocol } from '#test/support/sets/toy-sets.ts';
import type { BenchResult } from './result.ts';
import { computeMedian } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(20, 1);
const LIMIT_SECONDS = 2;

/** Times a full run with instant captures through the workflow engine, against calling the steps directly. */
export async function run(): Promise<BenchResult> {
  const definition: unknown = JSON.parse(
    readFileSync(join(import.meta.dirname, '../dist/workflows/backup.asl.json'), 'utf8'),
  );
  const fixture = { vault: new MemoryVault(), keys: generateKeys(), protocol: toyProtocol };
  const ours: number[] = [];
  const peer: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    peer.push(
      await measureSeconds(async () => {
        const steps = createToySteps(fixture, buildToyRun(`bare-${round}`));
        await steps.claim();
        await steps.capture();
        await steps.seal();
      }),
    );
    const slot = buildToyRun(`engine-${round}`);
    const { ports } = createToySteps(fixture, slot);
    const captures = { ...ports.captures, stop: async () => {} };
    ours.push(
      await measureSeconds(() =>
        createBackupRuntime(definition, { ...ports, captures }).backup(slot, { executionId: `run-${round}` }),
      ),
    );
  }
  const medians = { ours: computeMedian(ours), peer: computeMedian(peer) };
  return {
    name: 'workflow-overhead',
    unit: 's',
    ours: medians.ours,
    peer: { name: 'the steps called one after the other', value: medians.peer },
    ratio: medians.ours / medians.peer,
    limit: { name: `${LIMIT_SECONDS} s a run`, value: LIMIT_SECONDS },
  };
}

async function measureSeconds(work: () => Promise<unknown>): Promise<number> {
  const started = performance.now();
  await work();
  return (performance.now() - started) / 1000;
}
