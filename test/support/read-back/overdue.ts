import { toInstant } from '#core/names.ts';
import { NO_TURNS } from '#core/read-back/queue.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import { openReadRegister } from '#vault/read-back/coverage.ts';
import type { Keys } from '../sets/toy-sets.ts';

/** Records that a node's first backup has waited 36 days for its read. */
export async function recordOverdueRead(
  vault: Vault,
  { signer }: Pick<Keys, 'signer'>,
  node: string,
  now: Date,
): Promise<void> {
  const since = toInstant(new Date(now.getTime() - 36 * DAY_MS));

  await openReadRegister(vault, node, { signer, trust: new Map() }).update(() => ({
    kind: 'sets',
    bytesPerDay: 100e9,
    first: {
      listedAt: toInstant(now),
      groups: [{ from: 1, to: 1, storage: 'vault', bytes: 200e9, created: [since, since], since, readAt: null }],
      expired: [],
    },
    second: null,
    turns: NO_TURNS,
    advice: { at: toInstant(now), bytesPerDay: 500e9 },
  }));
}
