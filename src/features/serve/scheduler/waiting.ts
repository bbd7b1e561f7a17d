export type RepeatableEvent = ReturnType<typeof createRepeatableEvent>;

/** Creates a repeatable event: `fire` resolves the promise that `next` returned, and starts a new one. */
export function createRepeatableEvent() {
  let event = Promise.withResolvers<void>();
  const wakeWaiters = () => {
    event.resolve();
    event = Promise.withResolvers();
  };
  return { fire: wakeWaiters, next: () => event.promise };
}

export const computeBackoffSeconds = (failureCount: number): number => Math.min(60 * 2 ** (failureCount - 1), 1800);
