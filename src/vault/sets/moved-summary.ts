/** After a move, the summaries are those of another address. Reading every manifest instead would take too much memory. */

import type { RetentionSummary } from '#core/sets/summary.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { findSlotManifest, SETS } from '../logs/manifest-log.ts';
import type { Trust } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readLatestLease } from '../records/leases.ts';
import { listSlotsWithFiles } from './open-log.ts';
import { isOwnSummary, readRetentionSummary } from './summary.ts';

/** This vault's own summary. Without one, that of another copy, in which each backup with a file here is open again. */
export async function readOrAdaptSummary(
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<RetentionSummary | undefined> {
  const newest = await readRetentionSummary(vault, node, { trust, prefersOwn: true });
  if (newest === undefined || isOwnSummary(vault, newest)) return newest;

  const seqs = await mapConcurrent(await listSlotsWithFiles(vault, node), (slot) =>
    readOrAddFinding([], slot, () => findSeqs(vault, node, slot)),
  );
  // A slot whose records cannot be read may be that of any backup.
  if (seqs.includes(undefined)) return undefined;

  const reopened = seqs.flatMap((each) => each ?? []).filter((seq) => seq <= newest.seq);
  return { ...newest, open: [...new Set([...newest.open, ...reopened])].sort((a, b) => a - b) };
}

/** Empty if the slot's runs have all failed. */
async function findSeqs(vault: Vault, node: string, slot: string): Promise<RetentionSummary['open'] | undefined> {
  const lease = (await readLatestLease(vault, node, slot))?.value;
  if (lease === undefined) return undefined;

  const manifest = await findSlotManifest(vault, SETS, { node, slot }, lease.head);
  if (manifest !== undefined) return [manifest.value.seq];

  return lease.state === 'sealed' ? undefined : [];
}
