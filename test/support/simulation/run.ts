import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { bundleWorker } from './bundle.ts';
import type { Job, Outcome } from './worker.ts';

/** Seeds that a worker takes at a time. */
const BATCH_SIZE = 10;

export interface Simulator {
  /** Runs one scenario for each seed. With `bug`, stops at the first that fails. */
  run(
    seeds: readonly number[],
    options?: Omit<Job, 'seeds'> & { onProgress?: (sum: Outcome) => void },
  ): Promise<Outcome>;
  close(): Promise<void>;
}

/** Starts worker threads, because the product runs several times faster there than in Jest's sandbox. */
export async function startSimulator(workerCount: number): Promise<Simulator> {
  // Below node_modules, the bundle finds the packages that it imports.
  const file = join(import.meta.dirname, `../../../node_modules/.cache/simulation/${randomUUID()}.mjs`);
  await bundleWorker(file);
  const resourceLimits = { maxYoungGenerationSizeMb: 192 };
  const workers = Array.from({ length: workerCount }, () => new Worker(file, { resourceLimits }));
  try {
    await Promise.all(workers.map((worker) => once(worker, 'message')));
  } finally {
    await rm(file);
  }
  return {
    run: async (seeds, { onProgress, ...options } = {}) => {
      const waiting = [...seeds];
      const sum: Outcome = { scenarios: 0, failures: [], counts: {} };
      const work = async (worker: Worker) => {
        while (waiting.length > 0 && (options.bug === undefined || sum.failures.length === 0)) {
          worker.postMessage({ ...options, seeds: waiting.splice(0, BATCH_SIZE) } satisfies Job);
          const [{ scenarios, failures, counts }] = (await once(worker, 'message')) as [Outcome];
          sum.scenarios += scenarios;
          sum.failures.push(...failures);
          for (const [name, count] of Object.entries(counts)) sum.counts[name] = (sum.counts[name] ?? 0) + count;
          onProgress?.(sum);
        }
      };
      await Promise.all(workers.map(work));
      return sum;
    },
    close: async () => void (await Promise.all(workers.map((worker) => worker.terminate()))),
  };
}

export const formatFailure = ({ seed, oracle, logLines }: Outcome['failures'][number]): string =>
  [`SEED=${seed} breaks "${oracle}":`, ...logLines].join('\n  ');
