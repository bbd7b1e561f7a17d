/** The audit sees only the bucket. This finds the snapshot copies that were deleted in RDS, also those of retired nodes. */

import * as z from 'zod';
import { hasNumber } from '#core/audit/audit.ts';
import { type CopyStore, formatBackup, type StoredCopy } from '#core/copies/copy-retention.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import type { Vault } from '#core/vault.ts';
import { filterConcurrent } from '#vault/access/concurrency.ts';
import { getTombstoneKey } from '#vault/layout/layout.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { openTaskState } from '#vault/records/task-state.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { openOwnRemovalLog } from '#vault/sets/removals.ts';
import { SEEN_COPIES } from './contract.ts';

/** A backup, and how many of its snapshots have a copy. */
const SeenBackup = z.strictObject({ node: z.string(), seq: z.int(), count: z.int() });
type SeenBackup = z.infer<typeof SeenBackup>;

/** The backups that have lost a copy since an earlier call saw it. They stay lost until `accepts`. */
export async function recordSnapshotCopies(
  vault: Vault,
  copies: Pick<CopyStore, 'list'>,
  accepts: boolean,
): Promise<string[]> {
  const log = openTaskState({ vault, name: SEEN_COPIES, keys: COPY_DRILLS_PREFIX }, z.array(SeenBackup), []);
  const before = await log.read();
  if (before.length === 0 && !(await hasNodeInRds(vault))) return [];

  const present = countByBackup(await copies.list());
  const missing = accepts
    ? []
    : await filterConcurrent(listReduced(before, present), (seen) => isStillKept(vault, seen));

  for (const seen of missing) present.set(formatBackup(seen), seen);
  await log.update(() => [...present.values()].toSorted((a, b) => (formatBackup(a) < formatBackup(b) ? -1 : 1)));
  if (missing.length === 0) return [];

  // A copy is not available while a restore copies it under another key.
  return listReduced(missing, countByBackup(await copies.list({ includesCopying: true }))).map(formatBackup);
}

const listReduced = (before: readonly SeenBackup[], present: ReadonlyMap<string, SeenBackup>): SeenBackup[] =>
  before.filter((seen) => (present.get(formatBackup(seen))?.count ?? 0) < seen.count);

function countByBackup(copies: readonly StoredCopy[]): Map<string, SeenBackup> {
  const counted = new Map<string, SeenBackup>();
  // A listing of several pages may repeat a copy.
  for (const copy of new Map(copies.map((each) => [each.id, each])).values()) {
    const count = (counted.get(formatBackup(copy))?.count ?? 0) + 1;
    counted.set(formatBackup(copy), { node: copy.node, seq: copy.seq, count });
  }
  return counted;
}

/** A network without snapshots never calls RDS. */
async function hasNodeInRds(vault: Vault): Promise<boolean> {
  for (const node of await listVaultSubfolderNames(vault)) {
    const newest = await findNewestManifest(vault, node);
    if (newest !== undefined && listSnapshotReferences(newest).length > 0) return true;
  }
  return false;
}

/** The owner may delete the copies of an expired backup by hand. Retention records a removal before it deletes. */
async function isStillKept(vault: Vault, { node, seq }: SeenBackup): Promise<boolean> {
  if ((await vault.stat(getTombstoneKey(node, seq))) !== undefined) return false;
  return !hasNumber((await openOwnRemovalLog(vault, node).read()).removed, seq);
}
