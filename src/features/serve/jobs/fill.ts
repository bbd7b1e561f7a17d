import { isHolderProcessCertainlyDead, isHolderVisible } from '#local/holder.ts';
import { FillUnfinished } from '#vault/catch-up/fill-log.ts';
import { finishOpenFill } from '../../restore/apply/catch-up.ts';
import { findOpenFill } from '../../restore/records/fills.ts';
import { createSlowFillWarning } from '../../restore/run/fill.ts';
import { logProgress } from '../../shared/log.ts';
import type { ServeContext } from '../context.ts';

/**
 * Continues a fill of the vault whose process has ended. Resolves to false while that process runs, and rejects with
 * `FillUnfinished` if the fill waits for an operator.
 */
export async function continueOpenFill(ctx: ServeContext, signal: AbortSignal): Promise<boolean> {
  const fill = await findOpenFill(ctx);
  if (fill === undefined) return true;

  const unfinished = new FillUnfinished(ctx.vault.url, fill);
  const hasEnded = isHolderProcessCertainlyDead(fill.holder);
  const isHeld = isHolderVisible(fill.holder) && !hasEnded;
  // A recovery that has failed must not block the other nodes' backups, but one on another machine may still run.
  const mayContinue = fill.state === 'copying' || (fill.state === 'waiting' && hasEnded);
  if (!isHeld && !mayContinue) throw unfinished;

  logProgress(ctx, unfinished.message);
  if (!isHeld) await finishOpenFill({ ...ctx, signal }, { onEstimate: createSlowFillWarning(ctx) });
  return !isHeld;
}
