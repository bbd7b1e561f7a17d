import type { Finding } from '../../core/proof.ts';
import type { Lease } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { getLeasesPrefix, parseKeyNumber } from '../layout.ts';
import { readLease } from '../leases.ts';
import { readOrAddFinding } from '../verify-log.ts';

/** The newest attempt at a due slot or a later one. */
export interface NewestAttempt {
  /** Whether there is any attempt. */
  readonly claimed: boolean;
  /** The newest lease. Undefined if there is none, or it cannot be read; then there is a finding. */
  readonly lease: Lease | undefined;
  readonly findings: readonly Finding[];
}

/** Slots of schedules are named by time (`toSlot`), so they sort by time. Names from people do not. */
const SCHEDULED_SLOT_PATTERN = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/;

/** Finds the newest backup attempt at `earliestSlot` or a later slot, with one listing and one read. */
export async function findNewestAttemptSinceSlot(
  vault: Vault,
  node: string,
  earliestSlot: string,
): Promise<NewestAttempt> {
  const findings: Finding[] = [];
  let newest: string | undefined;
  for await (const { key } of vault.list(getLeasesPrefix(node), `${getLeasesPrefix(node)}${earliestSlot}`)) {
    const [slot = ''] = key.slice(getLeasesPrefix(node).length).split('/');
    if (slot >= earliestSlot && SCHEDULED_SLOT_PATTERN.test(slot) && parseKeyNumber(key) !== undefined) newest = key;
  }
  if (newest === undefined) return { claimed: false, lease: undefined, findings };
  const key = newest;
  const lease = await readOrAddFinding(findings, key, () => readLease(vault, key));
  return { claimed: true, lease: lease?.value, findings };
}
