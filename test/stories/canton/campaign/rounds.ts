import { getErrorMessage } from '../../../../src/core/errors.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import { type Activity, advanceToEpochEnd, returnToEpochEnd, runDuring, waitForRandomMoment } from './load.ts';
import { type Heights, type OrdererRows, readHeights } from './orderer-rows.ts';
import type { Backup, Site } from './site.ts';

/** What became of one backup. */
export interface Round extends Backup {
  /** The sequencer's and the orderer's rows between the restore and the start. */
  readonly rows: OrdererRows | undefined;
  readonly heights: Heights | undefined;
  /** From the loss until the new party, or the failure. */
  readonly recoverySeconds: number;
  /** Why the network did not come back. */
  readonly failure: string | undefined;
}

/** The activity goes on after the backup, so that a restore loses something. */
export async function backUpAtRandomMoment(site: Site, activity: Activity, random: SeededRandom): Promise<Backup> {
  const backup = await runDuring(activity, async () => {
    await waitForRandomMoment(random);
    return site.backUp();
  });
  await activity();
  return backup;
}

export async function backUpAtEpochEnd(site: Site): Promise<Backup> {
  await advanceToEpochEnd(site.network);
  return runDuring(
    () => returnToEpochEnd(site.network),
    () => site.backUp(),
  );
}

/** Loses the site, restores the backup, and then asks the network for a ping and a new party. */
export async function tryBackup(site: Site, backup: Backup): Promise<Round> {
  await site.lose();
  const lostAt = performance.now();

  let rows: OrdererRows | undefined;
  let failure: string | undefined;
  try {
    await site.recover(backup.set, (restored) => {
      rows = restored;
    });
    await site.network.ping();
    await site.network.addParty();
  } catch (error) {
    failure = getErrorMessage(error);
  }

  const recoverySeconds = Math.round((performance.now() - lostAt) / 1000);
  return { ...backup, rows, heights: rows && readHeights(rows), recoverySeconds, failure };
}

export function formatRound({ set, seconds, warnings, heights, recoverySeconds, failure }: Round): string {
  const restored =
    heights === undefined
      ? 'not restored'
      : `sequencer at ${heights.sequencer}, orderer at ${heights.output} (ordered ${heights.completed}), epoch ${heights.newestEpoch}`;
  const outcome = failure === undefined ? 'came back' : 'FAILED';
  const summary = `${set}: backup in ${seconds} s; ${restored}; ${outcome} after ${recoverySeconds} s`;
  return [summary, ...warnings, ...(failure === undefined ? [] : [failure])].join('\n  ');
}
