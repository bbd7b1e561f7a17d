import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import { type Activity, backUpAtRandomMoment, runDuring } from '../../campaign/moments.ts';
import { expectToComeBack } from '../../campaign/report.ts';
import { type Backup, playRound, type Subject } from '../../campaign/rounds.ts';
import { timeRecovery } from '../../campaign/stopwatch.ts';
import { PARTICIPANTS } from './canton-config.ts';
import { waitForMatchingCommitments } from './commitments.ts';
import { sendRequests } from './load.ts';
import type { Network } from './network.ts';
import { type Heights, readHeights } from './orderer-rows.ts';
import type { Site } from './site.ts';
import { MOMENTS, type Moment, type Target } from './storage/storage.ts';

/** A backup, and a later point in time. The ledger has a contract from just before each moment of its round. */
export interface MarkedBackup extends Backup, Target {
  readonly getMarker: (moment: Moment) => string;
}

/** Takes a backup under load, loses the site, and requires that it comes back. */
export async function playRandomRound(site: Site, random: SeededRandom): Promise<Heights | undefined> {
  const load = () => sendRequests(site.network, random);
  const backUp = () => backUpAtRandomMoment(() => site.backUp(), load, random);
  return expectBackupToComeBack(site, await backUpBetweenMarkers(site, backUp, load), load);
}

/** `backUp` takes the backup under its own load. */
export async function backUpBetweenMarkers(
  { network }: Site,
  backUp: () => Promise<Backup>,
  activity: Activity,
): Promise<MarkedBackup> {
  const round = randomUUID();
  const getMarker = (moment: Moment) => `before-${moment}-${round}`;

  await network.createContract(getMarker('backup'));
  const backup = await backUp();

  return runDuring(activity, async () => {
    await network.createContract(getMarker('time'));
    const time = (Math.floor(Date.now() / 1000) + 1) * 1000;
    await sleep(time - Date.now());
    await network.createContract(getMarker('loss'));
    return { ...backup, time: formatIsoSeconds(time), getMarker };
  });
}

/** What a storage has not saved by then is lost. */
const UNSAVED_MS = 3000;

/** Kills the nodes under load, recovers them, and asks the ledger. Resolves to the heights before the start. */
export async function expectBackupToComeBack(
  site: Site,
  backup: MarkedBackup,
  activity: Activity,
): Promise<Heights | undefined> {
  const { network, storage } = site;
  let heights: Heights | undefined;

  const subject: Subject<MarkedBackup> = {
    async lose() {
      await runDuring(activity, async () => {
        await storage.prepareLoss?.();
        await sleep(UNSAVED_MS);
      });
      const interrupted = activity().catch(() => {});
      await sleep(200);
      await network.kill();
      await Promise.all([storage.lose(), interrupted]);
    },
    async recover(target, note) {
      const recover = () =>
        site.recover(target, {
          note,
          onRestored(rows) {
            heights = readHeights(rows);
            note(formatHeights(heights));
          },
        });
      note(await timeRecovery(network.starts, recover, () => pingAfterSilence(network)));
    },
    check: () => checkLedger(site, backup),
  };

  // A log or a standby has a later state, to which a warning about the backup's own state does not apply.
  const warnings = storage.restores === 'backup' ? backup.warnings : [];
  expectToComeBack(network.plan.name, await playRound(subject, { ...backup, warnings }));
  return heights;
}

async function checkLedger({ network, storage, roles }: Site, { getMarker }: MarkedBackup): Promise<void> {
  await network.addParty();

  // Both have processed the new party, and all that came before it, once this ping has returned.
  await network.ping();
  const [contracts = [], ofCounterparty] = await Promise.all(PARTICIPANTS.map((each) => network.listContracts(each)));
  const [parties, knownToCounterparty] = await Promise.all(PARTICIPANTS.map((each) => network.listParties(each)));
  expect({ contracts: ofCounterparty, parties: knownToCounterparty }).toEqual({ contracts, parties });

  const last = roles.includes('sequencer') ? storage.restores : 'loss';
  const kept = MOMENTS.filter((moment) => contracts.includes(getMarker(moment)));
  expect(kept).toEqual(MOMENTS.slice(0, MOMENTS.indexOf(last) + 1));

  const databases = PARTICIPANTS.map((role) => () => network.getServer(role).connect(network.getName(role)));
  await waitForMatchingCommitments(databases, () => network.ping());
}

/** After a gap, the synchronizer drops requests until its orderer has made the missing blocks again. */
async function pingAfterSilence(network: Network): Promise<void> {
  const hasCaughtUp = async () => countMissingBlocks(readHeights(await network.readRows())) === 0 || undefined;
  await pollUntilDefined(hasCaughtUp, 'the end of the gap', 1000);
  await network.ping();
}

const countMissingBlocks = ({ sequencer, completed }: Heights): number => Math.max(0, sequencer - completed);

/** A gap fails a round also if the recovery has outlasted the silence. */
export const expectNoGap = (heights: Heights | undefined): void =>
  expect(heights && countMissingBlocks(heights)).toBe(0);

const formatHeights = ({ sequencer, output, completed, newestEpoch }: Heights): string =>
  `sequencer at ${sequencer}, orderer at ${output} (ordered ${completed}), epoch ${newestEpoch}`;
