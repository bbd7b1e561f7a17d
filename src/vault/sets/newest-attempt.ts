import type { Finding } from '../../core/proof.ts';
import type { Lease } from '../../core/sets/manifest.ts';
import { isInFuture } from '../../core/time/future.ts';
import type { Vault } from '../../core/vault.ts';
import { getLeasesPrefix, parseKeyNumber } from '../layout.ts';
import { readLease } from '../leases.ts';
import { readOrAddFinding } from '../verify-log.ts';

/** The newest attempt at a due slot or a later one. */
export interface NewestAttempt {
  /** Undefined if there is no attempt. */
  readonly slot: string | undefined;
  /** The newest lease. Undefined if there is none, or it cannot be read; then there is a finding. */
  readonly lease: Lease | undefined;
  readonly findings: readonly Finding[];
}

/** Slots of schedules are named by time (`toSlot`), so they sort by time. Names from people do not. */
const SCHEDULED_SLOT_PATTERN = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/;

/** Finds the newest backup attempt at `earliestSlot` or a later slot that is not in the future, with one listing and one read. */
export async function findNewestAttemptSinceSlot(
  vault: Vault,
  node: string,
  earliestSlot: string,
  now: Date,
): Promise<NewestAttempt> {
  const findings: Finding[] = [];
  let newest: { key: string; slot: string } | undefined;
  for await (const { key } of vault.list(getLeasesPrefix(node), `${getLeasesPrefix(node)}${earliestSlot}`)) {
    const [slot = ''] = key.slice(getLeasesPrefix(node).length).split('/');
    if (slot < earliestSlot || !SCHEDULED_SLOT_PATTERN.test(slot) || parseKeyNumber(key) === undefined) continue;
    if (!isInFuture(new Date(slot), now)) newest = { key, slot };
  }
  if (newest === undefined) return { slot: undefined, lease: undefined, findings };
  const { key, slot } = newest;
  const lease = await readOrAddFinding(findings, key, () => readLease(vault, key));
  return { slot, lease: lease?.value, findings };
}
