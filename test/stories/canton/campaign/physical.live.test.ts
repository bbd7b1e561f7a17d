import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { runDuring } from '../../campaign/moments.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { PARTICIPANTS } from './canton-config.ts';
import { CANTON } from './founding.ts';
import { readHeights } from './orderer-rows.ts';
import { backUpBetweenMarkers, expectBackupToComeBack, expectNoGap } from './rounds.ts';
import type { Site } from './site.ts';
import { createStage, type Layout, type Stage } from './stage.ts';
import { usePgBackRest } from './storage/pgbackrest.ts';
import { useStandbys } from './storage/standbys.ts';
import type { CreateStorage } from './storage/storage.ts';
import { useVolumes } from './storage/volumes.ts';

// One recovery, or the founding of a network, on a busy machine.
jest.setTimeout(30 * 60_000);

/** Enough to keep the orderer ahead of its sequencer for much of the time. */
const SUBMITTERS = 12;

const BACKUPS_UNDER_FLOOD = 25;

let stage: Stage;

/** The tests of a layout share a network: each recovery starts it for the next. Each test can also run alone. */
function describeLayout(title: string, layout: Omit<Layout, 'ordererDatabase'>, define: () => void): void {
  (CANTON === undefined ? describe.skip : describe)(`${title} (needs LEDGERHOLD_CANTON)`, () => {
    beforeAll(async () => {
      stage = await createStage({ ...layout, ordererDatabase: 'own' });
    });
    afterAll(async () => stage[Symbol.asyncDispose]());

    define();
  });
}

const playRound = async (storage: CreateStorage) => stage.playRound(await stage.openSite(storage));
const playWithoutGap = async (storage: CreateStorage) => expectNoGap(await playRound(storage));

/** Two sites take their backups at the same time, which must all be in order. The recovery uses the last snapshot. */
async function playFloodedRound(): Promise<void> {
  const ofLog = await stage.openSite(usePgBackRest({ at: 'latest' }));
  const ofVolume = await stage.openSite(useVolumes());

  const backUpBoth = async () => (await Promise.all([backUpRepeatedly(ofVolume), backUpRepeatedly(ofLog)]))[0];
  // An overloaded network rejects some requests.
  const submit = () => stage.load().catch(() => sleep(1000));
  const flood = (submitters: number): Promise<Backup> =>
    submitters === 0 ? backUpBoth() : runDuring(submit, () => flood(submitters - 1));
  const backup = await backUpBetweenMarkers(ofVolume, () => flood(SUBMITTERS), stage.load);

  for (const site of [ofLog, ofVolume]) await site.run(['verify', '--quick']);
  expectNoGap(await expectBackupToComeBack(ofVolume, backup, stage.load));
}

async function backUpRepeatedly(site: Site): Promise<Backup> {
  for (let count = 1; ; count += 1) {
    const backup = await site.backUp();
    const { output, sequencer } = readHeights(await site.network.readRows());
    process.stderr.write(
      `${backup.set}: ${backup.verdict} in ${backup.seconds} s; then the orderer led by ${output - sequencer}\n`,
    );

    expect(backup).toMatchObject({ verdict: 'proven', warnings: [] });
    if (count === BACKUPS_UNDER_FLOOD) return backup;
  }
}

describeLayout('one server', { name: 'one', archives: true }, () => {
  describe.each([1, 2])('round %i', () => {
    test('pgBackRest to a time', () => playWithoutGap(usePgBackRest({ at: 'time' })));
    test('pgBackRest to latest', () => playWithoutGap(usePgBackRest({ at: 'latest' })));
  });

  // A restored volume writes its log again on the same timeline, so pgBackRest cannot follow.
  test('50 backups under heavy load, and a volume snapshot from among them', playFloodedRound);
  test('a volume snapshot, by the printed commands', () => playWithoutGap(useVolumes({ isByHand: true })));
});

describeLayout('volume snapshots with the participants apart', { name: 'volumes', apart: [PARTICIPANTS] }, () => {
  test.each([1, 2])('round %i', () => playWithoutGap(useVolumes()));
});

describeLayout('the orderer apart', { name: 'orderer', apart: [['cantonbft'], ['sequencer']], archives: true }, () => {
  test('pgBackRest to a time', () => playWithoutGap(usePgBackRest({ at: 'time' })));
  test.each([1, 2])(
    'pgBackRest to latest, round %i',
    async () => void (await playRound(usePgBackRest({ at: 'latest' }))),
  );
  test('pgBackRest to a time, by the printed commands', () =>
    playWithoutGap(usePgBackRest({ at: 'time', isByHand: true })));

  test('failover to current standbys, by the printed commands', () => playWithoutGap(useStandbys({ isByHand: true })));
  test('failover with the orderer’s standby cut off', async () =>
    void (await playRound(useStandbys({ cutOff: 'gap' }))));
  test('a refused failover, and its advice', () => playWithoutGap(useStandbys({ cutOff: 'hang' })));
});
