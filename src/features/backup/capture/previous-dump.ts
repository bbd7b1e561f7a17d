import { readOrElse } from '../../../core/errors.ts';
import type { CaptureOrder, Progress } from '../../../core/ports.ts';
import { addSetback, type DumpPlan, FIRST_DUMP_PLAN, getDumpPlan } from '../../../core/sets/dump-plan.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import { toSlot } from '../../../core/time/schedule.ts';
import type { Vault } from '../../../core/vault.ts';
import { getLeasesPrefix, parseKeyNumber } from '../../../vault/layout/layout.ts';
import { findNewestManifest } from '../../../vault/sets/newest.ts';

type DumpOrder = Pick<CaptureOrder, 'node' | 'slot' | 'fence' | 'component'>;

/** What the earlier backups say about a dump's connections. Needs only manifests and leases, as a Fargate task has. */
export function readDumpPlan(vault: Vault, order: DumpOrder, report: (progress: Progress) => void): Promise<DumpPlan> {
  const explain = (reason: string): void => report({ bytes: 0, message: `using one connection, because ${reason}` });

  const read = async (): Promise<DumpPlan> => {
    const newest = await findNewestManifest(vault, order.node);
    if (newest === undefined) return FIRST_DUMP_PLAN;

    const plan = getDumpPlan(newest.facts, order.component);
    if (plan.jobs === 1 || !(await hasAttemptSince(vault, newest, order))) return plan;
    explain('the previous backup did not finish');
    return addSetback(plan);
  };

  return readOrElse(read, (failure) => {
    explain(`the previous backup cannot be read: ${failure.message}`);
    return FIRST_DUMP_PLAN;
  });
}

/** A backup that was killed, as for lack of memory, records no failure. So any attempt without a manifest counts. */
async function hasAttemptSince(vault: Vault, newest: Manifest, { node, slot, fence }: DumpOrder): Promise<boolean> {
  if (fence > 1) return true;

  const sealedAt = new Date(newest.sealedAt);
  // Slots that people have named do not sort by time.
  const firstSlot = newest.slot < toSlot(sealedAt) ? newest.slot : toSlot(sealedAt);
  const known = [getLeasesPrefix(node, newest.slot), getLeasesPrefix(node, slot)];

  for await (const { key, modifiedAt } of vault.list(getLeasesPrefix(node), `${getLeasesPrefix(node)}${firstSlot}`)) {
    const isOtherAttempt = parseKeyNumber(key) !== undefined && !known.some((prefix) => key.startsWith(prefix));
    if (isOtherAttempt && modifiedAt > sealedAt) return true;
  }
  return false;
}
