import { hostname } from 'node:os';
import { formatIsoSeconds } from '#core/names.ts';
import { HOLD_PLACED, WAIT_BEGAN_AT } from '#core/restore/notes/step-memory.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { VaultReadOnly } from '#vault/access/as-of.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import type { BaseContext } from '../shared/context.ts';
import { getStepMemory, getWaitStart, Yielded } from '../shared/system/invocation.ts';

/** How long a set is protected. If the process is killed, the hold expires by itself. */
const HOLD_HOURS = 24;
const HOUR_MS = 3_600_000;

/** The name under which the workflow remembers when the hold began. */
const HOLD_WAIT = 'hold';

/**
 * Protects a set from retention during `work`. Only warns if the vault is not writable, because that must not fail a
 * restore.
 */
export async function withSetProtectedFromRetention<T>(
  { actor, clock, report, isRehearsal, invocation }: BaseContext,
  vault: Vault,
  { node, seq }: { readonly node: string; readonly seq: number },
  purpose: 'restore' | 'drill',
  work: () => Promise<T>,
): Promise<T> {
  if (isRehearsal === true) return work();
  const holder = invocation?.execution ?? `${actor} on ${hostname()}, process ${process.pid}`;
  const by = `${purpose} by ${holder}`;
  const tryHoldSetForHours = async (hours: number): Promise<boolean> => {
    try {
      await placeRetentionHold(
        { node, seq, by, until: new Date(clock.now().getTime() + hours * HOUR_MS) },
        { vault, clock },
      );
      return true;
    } catch (error) {
      if (!(error instanceof VaultUnavailable || error instanceof VaultReadOnly)) throw error;
      report({ type: 'warning', message: `${node}/${seq} is not protected from retention: ${error.message}` });
      return false;
    }
  };
  const memory = getStepMemory({ invocation });
  if (!memory.has(HOLD_PLACED) && (await tryHoldSetForHours(HOLD_HOURS))) memory.set(HOLD_PLACED, true);
  const stopWatching = memory.has(HOLD_PLACED)
    ? watchHoldEnd({ clock, report, invocation }, `${node}/${seq}`)
    : undefined;

  let hasYielded = false;
  try {
    return await work();
  } catch (error) {
    hasYielded = error instanceof Yielded;
    throw error;
  } finally {
    stopWatching?.();
    if (memory.has(HOLD_PLACED) && !hasYielded) {
      memory.delete(HOLD_PLACED);
      memory.delete(WAIT_BEGAN_AT, HOLD_WAIT);
      await tryHoldSetForHours(0);
    }
  }
}

/** Warns an hour before the hold ends, so that the operator can still act, and when it has ended. Returns its stop. */
function watchHoldEnd(ctx: Pick<BaseContext, 'clock' | 'report' | 'invocation'>, backup: string): () => void {
  const endsAt = getWaitStart(ctx, HOLD_WAIT) + HOLD_HOURS * HOUR_MS;
  const remedy = `To keep it, run \`ledgerhold hold ${backup} --reason restore\`, and release that hold afterwards.`;
  const warnOnce = memoize((verb: string): void => {
    const end = `${verb} at ${formatIsoSeconds(endsAt)}, after ${HOLD_HOURS} hours`;
    ctx.report({ type: 'warning', message: `the hold that protects ${backup} from retention ${end}. ${remedy}` });
  });

  const check = (): void => {
    const leftMs = endsAt - ctx.clock.now().getTime();
    if (leftMs <= HOUR_MS) warnOnce(leftMs > 0 ? 'ends' : 'ended');
  };

  // One long timer would not count the time for which the machine is suspended.
  const timer = setInterval(check, 60_000).unref();
  return () => {
    clearInterval(timer);
    check();
  };
}
