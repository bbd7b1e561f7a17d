import { readOrElse } from '#core/errors.ts';
import { pause } from '#local/timers.ts';
import type { Run, RunCondition } from '../contracts/recovery.ts';
import { readCheck } from './wait.ts';

/** Well below the time that a node needs to start and write. */
const WATCH_SECONDS = 2;

/** Runs an action that cannot be interrupted. Meanwhile, it contains each of the conditions that fails. */
export async function runWatched(
  action: () => Promise<void>,
  conditions: readonly RunCondition[],
  run: Run,
): Promise<void> {
  if (conditions.length === 0) return action();

  const ended = new AbortController();
  const acting = action().finally(() => ended.abort());
  const watching = watchUntil(ended.signal, conditions, run);

  // Neither may outlast the step, even if the other fails.
  for (const result of await Promise.allSettled([acting, watching]))
    if (result.status === 'rejected') throw result.reason;
}

async function watchUntil(ended: AbortSignal, conditions: readonly RunCondition[], run: Run): Promise<void> {
  const warnings = new Set<string>();
  const warnOnce = (message: string): void => {
    if (!warnings.has(message)) run.ctx.report({ type: 'warning', message });
    warnings.add(message);
  };

  for (;;) {
    await pause(WATCH_SECONDS, ended).catch((error: unknown) => {
      if (!ended.aborted) throw error;
    });
    if (ended.aborted) return;

    for (const { title, read, contain } of conditions) {
      const [seen, isOutage] = await readCheck(read, run);
      if (seen.state !== 'not-done' || isOutage) continue;

      warnOnce(`acting again to make sure that ${title}: ${seen.detail ?? 'it does not hold'}`);
      await readOrElse(
        async () => contain?.(run),
        (failure) => warnOnce(failure.message),
      );
    }
  }
}
