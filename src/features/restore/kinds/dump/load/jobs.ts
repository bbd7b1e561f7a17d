import pLimit, { type LimitFunction } from 'p-limit';
import { chooseJobs } from '#io/postgres/servers/capacity.ts';
import type { TargetDatabase } from './destination.ts';

export interface JobOptions {
  /** How many statements run at once on each server. Default: by the number of cores. */
  readonly jobs?: number | undefined;
  readonly onWarning?: (message: string) => void;
  readonly signal?: AbortSignal;
}

/**
 * Runs `work` for all databases side by side. Those of one server share its jobs. The first failure aborts the others,
 * and is thrown when all have stopped.
 */
export async function runSideBySide(
  destinations: readonly TargetDatabase[],
  options: JobOptions,
  work: (destination: TargetDatabase, jobLimit: LimitFunction, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const servers: { readonly databases: readonly TargetDatabase[]; readonly jobs: number }[] = [];
  for (const [address, databases] of Map.groupBy(destinations, ({ target }) => target.server)) {
    // Each user of a server may have a connection limit of its own.
    const capacities = await Promise.all(databases.map(({ server }) => server.queryCapacity()));
    const jobs = Math.min(...capacities.map((capacity) => chooseJobs(options.jobs, capacity, databases.length)));
    if (jobs < (options.jobs ?? 0)) options.onWarning?.(`${address} has free connections for only --jobs ${jobs}`);
    servers.push({ databases, jobs });
  }
  const failed = new AbortController();
  const signal = AbortSignal.any([failed.signal, ...(options.signal === undefined ? [] : [options.signal])]);
  await Promise.all(
    servers.map(({ databases, jobs }) => {
      const jobLimit = pLimit(jobs);
      return pLimit(jobs).map(databases, async (destination) => {
        if (!signal.aborted) await work(destination, jobLimit, signal).catch((error: unknown) => failed.abort(error));
      });
    }),
  );
  signal.throwIfAborted();
}
