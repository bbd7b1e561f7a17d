import { settlesWithin } from '#io/async/time-limit.ts';
import type { ServePorts } from './ports.ts';
import type { RepeatableEvent } from './waiting.ts';

/** Seconds between whole rounds. One also starts after each sealed run. */
const DELIVER_SECONDS = 3600;

/** A delivery that fails is retried after this time at the earliest, so its retry is seen in time. */
const BUSY_WATCH_SECONDS = 60;

/**
 * Starts deliveries that run in parallel with the backups and each other, so that a slow member delays nobody. Resolves after
 * all of them have ended. An error of one ends `serve`.
 */
export async function runDeliveryLoop(
  { deliver, deliveryWatch: watch, pause }: ServePorts,
  setSealedEvent: RepeatableEvent,
  shutdownController: AbortController,
  onDelivered: () => void,
): Promise<void> {
  if (deliver === undefined) return;
  const { signal } = shutdownController;
  const inFlight = new Set<Promise<unknown>>();

  const startRound = (isExtra: boolean): void => {
    const delivery = deliver(signal, { isExtra })
      .then(() => onDelivered())
      .catch((error: unknown) => shutdownController.abort(error))
      .finally(() => inFlight.delete(delivery));
    inFlight.add(delivery);
  };

  const getWatchSeconds = (): number => {
    if (watch === undefined) return DELIVER_SECONDS;
    return Math.min(watch.getWaitSeconds(), inFlight.size > 0 ? BUSY_WATCH_SECONDS : DELIVER_SECONDS);
  };

  /** Runs beside the loop, so that a vault that hangs delays neither the next round nor the shutdown. */
  let looking: Promise<void> | undefined;
  const look = (): Promise<void> =>
    (looking ??= Promise.resolve(watch?.hasNewWork())
      .then((isDue) => void (isDue === true && !signal.aborted && startRound(true)))
      .catch((error: unknown) => shutdownController.abort(error))
      .finally(() => {
        looking = undefined;
      }));

  while (!signal.aborted) {
    const sealed = setSealedEvent.next();
    startRound(false);

    for (let left = DELIVER_SECONDS; ;) {
      const seconds = Math.min(left, getWatchSeconds());
      left -= seconds;
      if ((await settlesWithin(seconds, sealed, pause, signal)) || left === 0 || signal.aborted) break;
      await settlesWithin(BUSY_WATCH_SECONDS, look(), pause, signal);
    }
  }
  await Promise.all(inFlight);
}
