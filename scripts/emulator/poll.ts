import { setTimeout as sleep } from 'node:timers/promises';

/** Generous, because an emulator on a busy machine is slow. */
const TIMEOUT_MINUTES = 10;
const MIN_PAUSE_MS = 100;

/** Resolves to the first defined result of `look`. Pauses as long as a look takes: the emulator needs the CPU too. */
export async function waitFor<T>(
  what: string,
  look: () => Promise<T | undefined>,
  signal?: AbortSignal,
  minutes = TIMEOUT_MINUTES,
): Promise<T> {
  for (const deadline = performance.now() + minutes * 60_000; performance.now() < deadline;) {
    const start = performance.now();
    const found = await look();
    if (found !== undefined) return found;
    await sleep(Math.max(MIN_PAUSE_MS, performance.now() - start), undefined, { signal });
  }
  throw new Error(`waited ${minutes} minutes for ${what}`);
}
