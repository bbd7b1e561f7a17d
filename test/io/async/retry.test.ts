import { expect, test } from '@jest/globals';
import { withRetry } from '#io/async/retry.ts';

/** Runs work that fails until attempt `succeedsAt`, and lists what happened. */
async function listEvents(succeedsAt: number, isRetryable = true): Promise<string[]> {
  const events: string[] = [];
  const work = async (attempt: number) => {
    if (attempt < succeedsAt) throw new Error(`failure ${attempt}`);
    return `success ${attempt}`;
  };
  const result = await withRetry(work, {
    delays: [1, 4],
    pause: async (delay) => events.push(`pause ${delay}`),
    isRetryable: () => isRetryable,
    onRetry: (_, isLast) => isLast && events.push('last'),
  }).catch((error: Error) => error.message);
  return [...events, result];
}

test('the retry helper backs off between attempts, and throws the last error', async () => {
  expect(await listEvents(1)).toEqual(['success 1']);
  expect(await listEvents(3)).toEqual(['pause 1', 'last', 'pause 4', 'success 3']);
  expect(await listEvents(4)).toEqual(['pause 1', 'last', 'pause 4', 'failure 3']);
});

test('retry throws at once on an error that is not retryable', async () => {
  expect(await listEvents(2, false)).toEqual(['failure 1']);
});
