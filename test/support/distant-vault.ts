import type { Vault } from '#core/vault.ts';
import { forwardVault } from '#vault/access/forward.ts';

/** Answers all open requests together whenever the caller has become idle, and counts these round trips. */
export function createDistantVault(near: Vault) {
  const counts = { roundTrips: 0, mostAtOnce: 0 };
  const answers: (() => void)[] = [];
  let open = 0;

  const answerIfIdle = () => {
    if (open === 0 || answers.length < open) return;
    counts.roundTrips += 1;
    open = 0;
    for (const answer of answers.splice(0)) answer();
  };

  async function delay<T>(request: Promise<T>): Promise<T> {
    open += 1;
    counts.mostAtOnce = Math.max(counts.mostAtOnce, open);
    await Promise.allSettled([request]);

    setImmediate(answerIfIdle);
    await new Promise<void>((resolve) => answers.push(resolve));
    return request;
  }

  const vault: Vault = {
    ...forwardVault(near),
    get: (...request) => delay(near.get(...request)),
    stat: (key) => delay(near.stat(key)),
    async *list(...range) {
      yield* await delay(Array.fromAsync(near.list(...range)));
    },
  };
  return { vault, counts };
}
