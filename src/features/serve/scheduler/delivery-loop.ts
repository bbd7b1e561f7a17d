import { settlesWithin } from '../../../io/async/time-limit.ts';
import type { ServePorts } from './ports.ts';
import type { RepeatableEvent } from './waiting.ts';

/** Seconds between retries of failed deliveries. Deliveries also start after each sealed run. */
const DELIVER_SECONDS = 3600;

/**
 * Starts deliveries that run in parallel with the backups and each other, so that a slow member delays nobody. Resolves after
 * all of them have ended. An error of one ends `serve`.
 */
export async function runDeliveryLoop(
  { deliver, pause }: ServePorts,
  setSealedEvent: RepeatableEvent,
  shutdownController: AbortController,
  onDelivered: () => void,
) {
  if (deliver === undefined) return;
  const { signal } = shutdownController;
  const inFlight = new Set<Promise<unknown>>();
  while (!signal.aborted) {
    const next = setSealedEvent.next();
    const delivery = deliver(signal)
      .then(() => onDelivered())
      .catch((error: unknown) => shutdownController.abort(error))
      .finally(() => inFlight.delete(delivery));
    inFlight.add(delivery);
    await settlesWithin(DELIVER_SECONDS, next, pause, signal);
  }
  await Promise.all(inFlight);
}
