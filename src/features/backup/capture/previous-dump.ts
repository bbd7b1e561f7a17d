import { readOrElse } from '#core/errors.ts';
import type { CaptureOrder, Progress } from '#core/ports.ts';
import { addSetback, type DumpPlan, FIRST_DUMP_PLAN, getDumpPlan } from '#core/sets/dump-plan.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { decideSlotClaim } from '#core/sets/slot.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { VaultPorts } from '#core/vault.ts';
import { isHolderProcessCertainlyDead } from '#local/holder.ts';
import { getLeasesPrefix, parseKeyNumber } from '#vault/layout/layout.ts';
import { readLatestLease } from '#vault/records/leases.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

type DumpOrder = Pick<CaptureOrder, 'node' | 'slot' | 'fence' | 'component'>;

/** What the earlier backups say about a dump's connections. Needs only manifests and leases, as a Fargate task has. */
export function readDumpPlan(
  ports: VaultPorts,
  order: DumpOrder,
  report: (progress: Progress) => void,
): Promise<DumpPlan> {
  const explain = (reason: string): void => report({ bytes: 0, message: `using one connection, because ${reason}` });

  const read = async (): Promise<DumpPlan> => {
    const newest = await findNewestManifest(ports.vault, order.node);
    if (newest === undefined) return FIRST_DUMP_PLAN;

    const plan = getDumpPlan(newest.facts, order.component);
    if (plan.jobs === 1 || !(await hasFailureSince(ports, newest, order))) return plan;
    explain('the previous backup did not finish');
    return addSetback(plan);
  };

  return readOrElse(read, (failure) => {
    explain(`the previous backup cannot be read: ${failure.message}`);
    return FIRST_DUMP_PLAN;
  });
}

/**
 * A backup that was killed, as for lack of memory, records no failure, so its lease decides. One that still runs is no
 * failure: on AWS, a backup that outlasts its interval overlaps the next, which needs more connections most.
 */
async function hasFailureSince(
  { vault, clock }: VaultPorts,
  newest: Manifest,
  { node, slot, fence }: DumpOrder,
): Promise<boolean> {
  if (fence > 1) return true;

  const sealedAt = new Date(newest.sealedAt);
  // Slots that people have named do not sort by time.
  const firstSlot = newest.slot < toSlot(sealedAt) ? newest.slot : toSlot(sealedAt);
  const prefix = getLeasesPrefix(node);
  const seen = new Set<string>([newest.slot, slot]);

  for await (const { key, modifiedAt } of vault.list(prefix, `${prefix}${firstSlot}`)) {
    const [other = ''] = key.slice(prefix.length).split('/');
    if (parseKeyNumber(key) === undefined || modifiedAt <= sealedAt || seen.has(other)) continue;

    seen.add(other);
    const lease = await readLatestLease(vault, node, other);
    if (decideSlotClaim(lease?.value, clock.now(), isHolderProcessCertainlyDead).outcome === 'take') return true;
  }
  return false;
}
