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

/** Limits the speed of a stream with a token bucket. */
export async function* throttleStream(
  source: AsyncIterable<Uint8Array>,
  bytesPerSecond: number,
  signal?: AbortSignal,
  timer: ThrottleClock = REAL_TIME,
): AsyncGenerator<Uint8Array, void> {
  const full = bytesPerSecond * BURST_SECONDS;
  let level = full;
  let filledAt = timer.now();
  for await (const bytes of source) {
    const at = timer.now();
    level = Math.min(full, level + ((at - filledAt) / 1000) * bytesPerSecond) - bytes.length;
    filledAt = at;
    if (level < 0) await timer.wait((-level / bytesPerSecond) * 1000, signal);
    yield bytes;
  }
}
