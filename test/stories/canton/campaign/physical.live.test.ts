import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { runDuring } from '../../campaign/moments.ts';
import { CANTON, createStage, expectNoGap, type Layout, type Stage } from './stage.ts';
import { usePgBackRest } from './storage/pgbackrest.ts';
import { useStandbys } from './storage/standbys.ts';

/** For one recovery, or for the founding of a network, on a busy machine. */
const TIME_LIMIT_MS = 30 * 60_000;

const ROUNDS = [1, 2];

/** Enough to keep the orderer ahead of its sequencer for much of the time. */
const SUBMITTERS = 12;

/** The tests of a layout share a network, because its first start takes minutes. Each can also run alone. */
function describeLayout(title: string, layout: Omit<Layout, 'ordererDatabase'>, define: (get: () => Stage) => void) {
  (CANTON === undefined ? describe.skip : describe)(`${title} (needs LEDGERHOLD_CANTON)`, () => {
    let stage: Stage;
    beforeAll(async () => {
      stage = await createStage({ ...layout, ordererDatabase: 'own' });
    }, TIME_LIMIT_MS);
    afterAll(async () => stage[Symbol.asyncDispose]());

    define(() => stage);
  });
}

const series = (title: string, play: () => Promise<unknown>) =>
  test(title, async () => void (await play()), TIME_LIMIT_MS);

type Storage = Parameters<Stage['openSite']>[0];
const playRound = async (stage: Stage, storage: Storage) => stage.playRound(await stage.openSite(storage));

describeLayout('Canton on one server', { name: 'one', firstPort: 10300, archives: true }, (getStage) => {
  for (const round of ROUNDS)
    for (const at of ['time', 'latest'] as const)
      series(`pgBackRest to ${at}, round ${round}`, async () =>
        expectNoGap(await playRound(getStage(), usePgBackRest({ at }))),
      );

  series('50 backups under heavy load are all in order', async () => {
    const { openSite, load } = getStage();
    const site = await openSite(usePgBackRest({ at: 'latest' }));
    const flood = async () => void (await Promise.all(Array.from({ length: SUBMITTERS }, load)));

    await runDuring(flood, async () => {
      for (let count = 1; count <= 50; count += 1) {
        const { set, verdict, seconds } = await site.backUp();
        process.stderr.write(`${set}: ${verdict} in ${seconds} s\n`);
        expect(verdict).toBe('proven');
      }
    });
  });
});

const ORDERER_APART = {
  name: 'orderer',
  firstPort: 10360,
  apart: [['cantonbft'], ['sequencer']],
  archives: true,
} as const;

describeLayout('Canton with the orderer apart', ORDERER_APART, (getStage) => {
  series('pgBackRest to time', async () => expectNoGap(await playRound(getStage(), usePgBackRest({ at: 'time' }))));

  for (const round of ROUNDS)
    series(`pgBackRest to latest, round ${round}`, () => playRound(getStage(), usePgBackRest({ at: 'latest' })));

  series('pgBackRest to time, by the printed commands', async () =>
    expectNoGap(await playRound(getStage(), usePgBackRest({ at: 'time', isByHand: true }))),
  );

  series('failover to current standbys, by the printed commands', async () =>
    expectNoGap(await playRound(getStage(), useStandbys({ isByHand: true }))),
  );

  series('failover with the orderer’s standby cut off', () =>
    playRound(getStage(), useStandbys({ isOrdererCutOff: true })),
  );
});
