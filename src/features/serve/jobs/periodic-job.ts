import { runBestEffort } from '#core/errors.ts';
import { createStateStore } from '../../shared/state.ts';
import { formatVaultLocation } from '../../shared/vaults.ts';
import type { ServeContext } from '../context.ts';

interface LastRun<T> {
  readonly setup: string;
  readonly at: number;
  readonly result: T;
}

/**
 * Creates a function that runs `work` once in each interval, also under cron, and otherwise resolves to its last result.
 * A failure, or a change of the config's vaults or nodes, makes it due at once.
 */
export function createPeriodicJob<T>(
  ctx: ServeContext,
  name: string,
  intervalMs: number,
  work: (signal: AbortSignal) => Promise<T>,
): (signal: AbortSignal) => Promise<T> {
  const { vault, secondVault = vault, nodes } = ctx.config;
  const addresses = [vault, secondVault].map((each) => formatVaultLocation(each, ctx.path));
  const setup = [...addresses, ...nodes.map((node) => `${node.name}=${node.enabled}`)].join(' ');
  const store = createStateStore<LastRun<T>>(ctx, `${name}.json`);
  let last: LastRun<T> | undefined;

  return async (signal) => {
    const at = ctx.clock.now().getTime();
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the job then runs
    last ??= await store.read().catch(() => undefined);
    if (last?.setup === setup && last.at <= at && at < last.at + intervalMs) return last.result;

    last = { setup, at, result: await work(signal) };
    await runBestEffort(() => store.write(last));
    return last.result;
  };
}
