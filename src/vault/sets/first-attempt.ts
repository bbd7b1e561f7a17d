import { isInFuture } from '../../core/time/future.ts';
import { toSlot } from '../../core/time/schedule.ts';
import type { Vault } from '../../core/vault.ts';
import { getLeasesPrefix, parseKeyNumber } from '../layout.ts';
import { readLease } from '../leases.ts';

/** When the first attempt at a slot after this time began. Undefined if there is none. Rejects with `NotADocument`. */
export async function findFirstAttemptTime(
  vault: Vault,
  node: string,
  after: Date,
  now: Date,
): Promise<Date | undefined> {
  const prefix = getLeasesPrefix(node);
  for await (const { key } of vault.list(prefix, `${prefix}${toSlot(after)}/~`)) {
    // Slots that people have named do not sort by time.
    if (!/^\d{4}-\d\d-\d\dT/.test(key.slice(prefix.length)) || parseKeyNumber(key) === undefined) continue;
    const lease = await readLease(vault, key);
    // A date in the future must not prolong a wait.
    if (lease !== undefined) return isInFuture(new Date(lease.value.at), now) ? after : new Date(lease.value.at);
  }
  return undefined;
}
