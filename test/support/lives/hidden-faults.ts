import type { Recovery } from '../../../src/core/findings.ts';
import { INTERVAL, TEST_INTERVAL } from './config.ts';
import { type Backup, CHAIN, DAY, type World } from './world.ts';

export const COMES_BACK = 'yes means that the operator’s key restores it, unless the fault is too young to be found';

/** From docs/checks.md. */
const READ_WITHIN = { sets: 7 * DAY, chain: 30 * DAY };
const KEY_WITHIN = 90 * DAY;

/** Checks `restorable: yes` against the faults that a listing cannot show. Returns whether the backup has one. */
export function judgeHiddenFaults(world: World, answer: Recovery, backup: Backup): boolean {
  const faults = listHiddenFaults(world, answer, backup);
  for (const { what, isOverdue } of faults) {
    if (isOverdue) world.fail(COMES_BACK, `${backup.id} is called restorable, but ${what}`);
    world.count('fault: too young');
  }
  return faults.length > 0;
}

function listHiddenFaults(world: World, { keyConfirmed }: Recovery, { node, files, capture }: Backup) {
  const faults: { what: string; isOverdue: boolean }[] = [];
  // Only `serve` finds faults by itself, and a lost document may stop it.
  const isWatched = !world.deleted.some(({ store, key }) => store === world.vault && !store.has(key));
  const wasServedAfter = (time: number) => isWatched && (world.servedAt ?? 0) > time;
  for (const file of files) {
    const { rottenAt, isArchived } = world.vault.get(file) ?? {};
    if (isArchived === true) faults.push({ what: `${file} is archived`, isOverdue: true });
    if (rottenAt === undefined) continue;
    const isOverdue = wasServedAfter(rottenAt + READ_WITHIN[node === CHAIN ? 'chain' : 'sets']);
    faults.push({ what: `${file} has rotted`, isOverdue });
  }
  if (capture?.brokenAt !== undefined) {
    const due = capture.brokenAt + TEST_INTERVAL + INTERVAL;
    faults.push({ what: 'its dump does not load', isOverdue: capture.clockTime > due && world.testable.has(capture) });
  }
  if (capture?.key !== undefined && capture.key !== world.operatorKey) {
    const lostAt = world.lostKeys.get(capture.key);
    // Nothing can show that a key is lost: after a time the answer only stops calling it confirmed.
    const isOverdue = lostAt === undefined || (keyConfirmed?.state === 'good' && world.clockTime > lostAt + KEY_WITHIN);
    faults.push({ what: 'the operator has no key for it', isOverdue });
  }
  return faults;
}
