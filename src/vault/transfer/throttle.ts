import { setTimeout as sleep } from 'node:timers/promises';

/** A clock. Tests use one that does not wait. */
export interface ThrottleClock {
  /** Monotonic, in milliseconds. */
  now(): number;
  wait(milliseconds: number, signal?: AbortSignal): Promise<void>;
}

const REAL_TIME: ThrottleClock = {
  now: () => performance.now(),
  wait: (milliseconds, signal) => sleep(milliseconds, undefined, signal === undefined ? {} : { signal }),
};

/** After a pause of the source, this many seconds' worth of bytes may follow at once. */
const BURST_SECONDS = 0.25;

/** Waits until `bytes` may pass at this rate. Callers that wait at the same time share the rate, in their order. */
type TokenBucket = (bytes: number, bytesPerSecond: number, signal?: AbortSignal) => Promise<void>;

export function createTokenBucket(timer: ThrottleClock = REAL_TIME): TokenBucket {
  // The time at which all bytes so far are paid for.
  let paidAt = -Infinity;

  return async (bytes, bytesPerSecond, signal) => {
    const now = timer.now();
    paidAt = Math.max(paidAt, now - BURST_SECONDS * 1000) + (bytes / bytesPerSecond) * 1000;
    if (paidAt > now) await timer.wait(paidAt - now, signal);
  };
}

/** Limits the speed of one stream. */
export async function* throttleStream(
  source: AsyncIterable<Uint8Array>,
  bytesPerSecond: number,
  signal?: AbortSignal,
  timer: ThrottleClock = REAL_TIME,
): AsyncGenerator<Uint8Array, void> {
  const takeTokens = createTokenBucket(timer);

  for await (const bytes of source) {
    await takeTokens(bytes.length, bytesPerSecond, signal);
    yield bytes;
  }
}
