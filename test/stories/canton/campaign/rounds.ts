import { expect } from '@jest/globals';
import { runDuring } from '../../campaign/moments.ts';
import { expectToComeBack } from '../../campaign/report.ts';
import { type Backup, playRound, type Subject } from '../../campaign/rounds.ts';
import { advanceToEpochEnd, returnToEpochEnd } from './load.ts';
import { type Heights, readHeights } from './orderer-rows.ts';
import type { Site } from './site.ts';

export async function backUpAtEpochEnd(site: Site): Promise<Backup> {
  await advanceToEpochEnd(site.network);
  return runDuring(
    () => returnToEpochEnd(site.network),
    () => site.backUp(),
  );
}

/**
 * Loses the site, restores the backup, and requires a ping and a new party. A gap fails the round also if the recovery
 * has outlasted the silence. Resolves to the heights between the restore and the start.
 */
export async function expectBackupToComeBack(site: Site, backup: Backup): Promise<Heights | undefined> {
  let heights: Heights | undefined;
  const subject: Subject = {
    lose: () => site.lose(),
    recover: ({ set }, note) =>
      site.recover(set, (rows) => {
        heights = readHeights(rows);
        note(formatHeights(heights));
      }),
    async check() {
      await site.network.ping();
      await site.network.addParty();
    },
  };

  expectToComeBack(site.network.plan.name, await playRound(subject, backup));
  expect(heights && Math.max(0, heights.sequencer - heights.completed)).toBe(0);
  return heights;
}

const formatHeights = ({ sequencer, output, completed, newestEpoch }: Heights): string =>
  `sequencer at ${sequencer}, orderer at ${output} (ordered ${completed}), epoch ${newestEpoch}`;
