import { LedgerholdError, runBestEffort } from '#core/errors.ts';
import { describeUnlocked, getRenewalIntervalMs } from '#core/storage/object-lock.ts';
import { formatCount } from '#core/text/format-count.ts';
import {
  listRenewedVaults,
  openRenewalStates,
  type RenewalState,
  type RenewedVault,
} from '../../shared/inventory/locks.ts';
import { logProgress, logWarning } from '../../shared/log.ts';
import { openStore } from '../../shared/vaults.ts';
import type { ServeContext } from '../context.ts';

/** After a failure, the next backup or visit tries again. The visits of several nodes count as one. */
const RETRY_MS = 300_000;

/**
 * Creates the job that extends the locks that are due. A failure is recorded for the check `locks`, and stops nothing.
 * The job resolves to true if a failure has begun or ended.
 */
export function createLockRenewal(ctx: ServeContext): (signal: AbortSignal) => Promise<boolean> {
  const vaults = listRenewedVaults(ctx.config);
  const store = openRenewalStates(ctx);
  let states: Record<string, RenewalState> | undefined;
  return async (signal) => {
    let hasNews = false;
    for (const vault of vaults) {
      // Without the file, every lock is set again.
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the job then runs
      states ??= { ...(await store.read().catch(() => undefined)) };
      const before = states[vault.id];
      const intervalMs = before?.failure === undefined ? getRenewalIntervalMs(vault.policy) : RETRY_MS;
      if (before !== undefined && Math.abs(ctx.clock.now().getTime() - before.triedAt) < intervalMs) continue;
      const after = await renewLocks(ctx, vault, before?.renewedAt, signal);
      const current = Object.entries(states).filter(([id]) => vaults.some((each) => each.id === id));
      states = { ...Object.fromEntries(current), [vault.id]: after };
      await runBestEffort(() => store.write(states));
      hasNews ||= before?.failure?.message !== after.failure?.message || before?.unlocked !== after.unlocked;
    }
    return hasNews;
  };
}

async function renewLocks(
  ctx: ServeContext,
  { location }: RenewedVault,
  renewedAt: string | undefined,
  signal: AbortSignal,
): Promise<RenewalState> {
  const triedAt = ctx.clock.now().getTime();
  const { vault, renewLocks: renew } = await openStore(location, ctx);
  try {
    const done = await renew?.({ last: renewedAt === undefined ? undefined : new Date(renewedAt), signal });
    if (done === undefined) return { triedAt, isOff: true };

    if (done.renewed > 0)
      logProgress(ctx, `${vault.url}: the locks of ${formatCount(done.renewed, 'file')} were extended`);
    const unlocked = done.unlocked?.length ? describeUnlocked(done.unlocked.toSorted()) : undefined;
    return { triedAt, renewedAt: done.isWaiting ? renewedAt : done.at.toISOString(), unlocked };
  } catch (error) {
    if (signal.aborted || !(error instanceof LedgerholdError)) throw error;
    const { message, remedy } = error;
    logWarning(ctx, `locks were not renewed: ${message}. ${remedy}`);
    return { triedAt, renewedAt, failure: { message, remedy } };
  }
}
