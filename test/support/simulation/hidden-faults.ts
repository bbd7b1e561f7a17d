import type { Recovery } from '#core/checks/findings.ts';
import { INTERVAL, TEST_INTERVAL } from './config.ts';
import { type Backup, CHAIN, DAY, type Simulation } from './simulation.ts';

export const KEY_RESTORES = 'yes means that the operator’s key restores it, unless the fault is too young to be found';

/** From docs/one-machine/watch.md. */
const READ_WITHIN = { sets: 7 * DAY, chain: 30 * DAY };
const KEY_WITHIN = 90 * DAY;

/** Checks `restorable: yes` against the faults that a listing cannot show. Returns whether the backup has one. */
export function checkHiddenFaults(sim: Simulation, answer: Recovery, backup: Backup): boolean {
  const faults = listHiddenFaults(sim, answer, backup);
  for (const { what, isOverdue } of faults) {
    if (isOverdue) sim.fail(KEY_RESTORES, `${backup.id} is called restorable, but ${what}`);
    sim.count('fault: too young');
  }
  return faults.length > 0;
}

function listHiddenFaults(sim: Simulation, { keyConfirmed }: Recovery, { node, files, capture }: Backup) {
  const faults: { what: string; isOverdue: boolean }[] = [];
  // Only `serve` finds faults by itself, and a lost document may stop it.
  const isWatched = !sim.deleted.some(({ store, key }) => store === sim.vault && !store.has(key));
  const wasServedAfter = (time: number) => isWatched && (sim.servedAt ?? 0) > time;
  for (const file of files) {
    const { corruptedAt, isArchived } = sim.vault.get(file) ?? {};
    if (isArchived === true) faults.push({ what: `${file} is archived`, isOverdue: true });
    if (corruptedAt === undefined) continue;
    const isOverdue = wasServedAfter(corruptedAt + READ_WITHIN[node === CHAIN ? 'chain' : 'sets']);
    faults.push({ what: `${file} has rotted`, isOverdue });
  }
  if (capture?.dumpsBrokenAt !== undefined) {
    const due = capture.dumpsBrokenAt + TEST_INTERVAL + INTERVAL;
    faults.push({ what: 'its dump does not load', isOverdue: capture.clockTime > due && sim.testable.has(capture) });
  }
  if (capture?.key !== undefined && capture.key !== sim.operatorKey) {
    const lostAt = sim.lostKeys.get(capture.key);
    // Nothing can show that a key is lost: after a time the answer only stops calling it confirmed.
    const isOverdue = lostAt === undefined || (keyConfirmed?.state === 'good' && sim.clockTime > lostAt + KEY_WITHIN);
    faults.push({ what: 'the operator has no key for it', isOverdue });
  }
  return faults;
}
