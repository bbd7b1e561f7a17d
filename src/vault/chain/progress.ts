import { ignoreError } from '#core/errors.ts';
import type { ChainProgress } from '#core/members/api.ts';
import type { Lease } from '#core/sets/manifest.ts';
import { isLeaseValid } from '#core/sets/slot.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { getLeasesPrefix, getRecordsPrefix, parseKeyNumber } from '../layout/layout.ts';
import { NotADocument } from '../logs/documents.ts';
import { readLease } from '../records/leases.ts';
import { readAgreement } from './history.ts';

/**
 * How far back to look for a run that still holds a lease; a run takes at most 12 hours. Manually named slots do not
 * sort by time, so their age is taken from their first claim.
 */
const LOOKBACK_MS = 2 * 86_400_000;

/** The run that holds a lease now. Undefined if there is none. */
export async function readActiveRunProgress(vault: Vault, node: string, now: Date): Promise<ChainProgress | undefined> {
  const held = await findHeldLease(vault, node, now);
  if (held === undefined) return undefined;
  const { lease, since } = held;
  const agreed = await readAgreement(vault, lease).catch(ignoreError(NotADocument));
  const step = agreed === undefined ? 'agreeing on the end' : 'exporting files, or sealing them';
  const file = (await findNewestChainFileNameOfSlot(vault, node, lease.slot)) ?? null;
  return { run: lease.slot, since: since.toISOString(), step, file };
}

/** The lease that is held now, and when work on its slot began. Unreadable leases are skipped. */
export async function findHeldLease(
  vault: Vault,
  node: string,
  now: Date,
): Promise<{ readonly lease: Lease; readonly since: Date } | undefined> {
  const oldest = new Date(now.getTime() - LOOKBACK_MS);
  const claims = new Map<string, { key: string; since: Date }>();
  const prefix = getLeasesPrefix(node);
  for await (const { key, modifiedAt } of vault.list(prefix, `${prefix}${toSlot(oldest)}`)) {
    const [slot = ''] = key.slice(prefix.length).split('/');
    if (parseKeyNumber(key) === undefined || modifiedAt < oldest) continue;
    claims.set(slot, { key, since: claims.get(slot)?.since ?? modifiedAt });
  }
  for (const { key, since } of [...claims.values()].toReversed()) {
    const lease = await readLease(vault, key).catch(ignoreError(NotADocument));
    if (lease?.value.state === 'held' && isLeaseValid(lease.value, now)) {
      return { lease: lease.value, since };
    }
  }
  return undefined;
}

/** File names do not sort by block number, so the time of the last change decides. */
async function findNewestChainFileNameOfSlot(vault: Vault, node: string, slot: string): Promise<string | undefined> {
  let newest: { name: string; at: Date } | undefined;
  for await (const { key, modifiedAt } of vault.list(getRecordsPrefix(node, `${slot}-block-`))) {
    const name = key.slice(getRecordsPrefix(node).length).replace(/\.json$/, '');
    if (newest === undefined || modifiedAt >= newest.at) newest = { name, at: modifiedAt };
  }
  return newest?.name;
}
