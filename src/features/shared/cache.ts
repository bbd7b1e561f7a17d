import type { Clock } from '../../core/ports.ts';

const MINUTE_MS = 60_000;

/** Wraps `load` so that its result for a key, even a rejection, is reused for one minute. */
export function withOneMinuteCache<Rest extends unknown[], Value>(
  clock: Clock,
  load: (key: string, ...rest: Rest) => Promise<Value>,
): (key: string, ...rest: Rest) => Promise<Value> {
  const cache = new Map<string, { readonly at: number; readonly answer: Promise<Value> }>();
  return (key, ...rest) => {
    const now = clock.now().getTime();
    const cached = cache.get(key);
    if (cached !== undefined && Math.abs(now - cached.at) < MINUTE_MS) return cached.answer;
    const answer = load(key, ...rest);
    cache.set(key, { at: now, answer });
    return answer;
  };
}
