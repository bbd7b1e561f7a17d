import { overrideFunction } from '../override.ts';

/**
 * The fakes are ready at once, so nothing needs to wait for them. A pause is a timer that only resolves a promise. The
 * time limits of a chain's client are such timers too, so do not use this with one.
 */
export function skipPauses(): Disposable {
  const original = globalThis.setTimeout;
  const restore = overrideFunction(globalThis, 'setTimeout', (callback: () => void, ms: number, ...args: []) => {
    const isPause = callback.name === '' && String(callback).includes('[native code]');
    return original(callback, isPause ? Math.min(ms, 10) : ms, ...args);
  });
  return { [Symbol.dispose]: restore };
}
