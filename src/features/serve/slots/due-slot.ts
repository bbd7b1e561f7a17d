import { isInFuture } from '#core/time/future.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { RunResult } from './slot-work.ts';

/**
 * A slot gives one backup for ever, but after a clock step the same due time comes twice. The second backup then takes
 * the slot of one of the following seconds.
 */
const SPARE_SLOTS = 9;

const listSlotAndSpares = (slot: string): string[] =>
  Array.from({ length: SPARE_SLOTS + 1 }, (_, n) => toSlot(new Date(Date.parse(slot) + n * 1000)));

/** Whether a due slot has a backup that was made since the clock's last step. `manifests` come newest first. */
export async function hasBackupForDueSlot(
  manifests: AsyncIterable<{ readonly value: { readonly slot: string; readonly sealedAt: string } }>,
  slot: string,
  now: Date,
): Promise<boolean> {
  const slots = listSlotAndSpares(slot);
  for await (const { value } of manifests) {
    if (isInFuture(new Date(value.sealedAt), now)) return false;
    if (slots.includes(value.slot)) return true;
    if (Date.parse(value.sealedAt) < Date.parse(slot)) return false;
  }
  return false;
}

/** Backs up in `slot`, or in a spare slot if a run before a clock step has used it. */
export async function backUpInFreeSlot(
  slot: string,
  backUp: (slot: string) => Promise<RunResult>,
  hasBackup: () => Promise<boolean>,
): Promise<RunResult> {
  for (const each of listSlotAndSpares(slot)) {
    const run = await backUp(each);
    if (run.outcome !== 'already' || (await hasBackup())) return run;
  }
  return { outcome: 'already' };
}
