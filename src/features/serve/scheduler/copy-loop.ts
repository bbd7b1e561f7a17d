import { settlesWithin } from '../../../io/async/time-limit.ts';
import { type ServedSlot, updateSecondVault } from '../slots/slot-work.ts';
import { type RunQueue } from '../slots/turns.ts';
import type { ServePorts } from './ports.ts';
import { computeBackoffSeconds, createRepeatableEvent } from './waiting.ts';

/**
 * Copies to the second vault beside the runs, so that a slow or hanging copy delays no backup. One copy serves all nodes
 * whose slots end together.
 */
export function createCopyLoop(
  ports: ServePorts,
  queue: RunQueue,
  signal: AbortSignal,
  onCopied: (slots: readonly ServedSlot[]) => void,
) {
  const waiting = new Map<string, ServedSlot>();
  const requested = createRepeatableEvent();
  const request = (served: ServedSlot) => {
    waiting.set(served.node, served);
    requested.fire();
  };
  const run = async () => {
    for (let failures = 0; ; ) {
      signal.throwIfAborted();
      const next = requested.next();
      if (waiting.size > 0) {
        await queue.waitUntilIdle();
        const served = [...waiting.values()];
        const errors = await updateSecondVault(served, ports, signal);
        failures = errors.size === 0 ? 0 : failures + 1;

        const copied = served.filter(({ node }) => !errors.has(node));
        for (const each of copied) if (waiting.get(each.node) === each) waiting.delete(each.node);
        if (ports.steps.copy !== undefined) onCopied(copied);
      }
      await settlesWithin(computeBackoffSeconds(failures), next, ports.pause, signal);
    }
  };
  return { request, run };
}
