import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from '@jest/globals';
import { type Activity, backUpAtRandomMoment, runDuring } from '#test/stories/campaign/moments.ts';
import { expectToComeBack } from '#test/stories/campaign/report.ts';
import { playRound, type Subject } from '#test/stories/campaign/rounds.ts';
import { timeRecovery } from '#test/stories/campaign/stopwatch.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import { PARTICIPANTS } from '../canton-config.ts';
import { waitForMatchingCommitments } from '../commitments.ts';
import { getOrdererDatabase, isSequencer, type NodeName, SEQUENCERS, type Sequencer } from './config.ts';
import { type Network, restartCrashedSequencers } from './network.ts';
import type { Site } from './site.ts';

export interface Loss {
  readonly title: string;
  readonly lost: readonly NodeName[];
  /** After the backup of all, one sequencer is backed up again, more than five epochs later. */
  readonly isNewestTooFar?: boolean;
}

/** Creates a contract, and at random a party. A rejected command is part of the load. */
const createLoad =
  ({ ask }: Network, random: SeededRandom): Activity =>
  async () => {
    const commands = [`create participant counterparty ${randomUUID()}`];
    if (random.chance(1 / 4)) commands.push(`party participant party-${randomUUID()} 30`);
    await Promise.all(commands.map((command) => ask(command).catch(() => sleep(1000))));
  };

const createMarker = ({ insist }: Network, label: string) => insist(() => `create participant counterparty ${label}`);

const readEpoch = async ({ getServer }: Network, name: Sequencer): Promise<number> =>
  Number(await getServer(name).sql(getOrdererDatabase(name), 'SELECT max(epoch_number) FROM ord_epochs'));

async function waitForEpochs(network: Network, count: number): Promise<void> {
  const wanted = (await readEpoch(network, 'sequencer4')) + count;
  while ((await readEpoch(network, 'sequencer4')) < wanted)
    await network.ask('tick participant').catch(() => sleep(1000));
}

/** Takes backups under load, kills the lost nodes, recovers them, and asks the ledger. */
export async function playLoss(network: Network, site: Site, random: SeededRandom, loss: Loss): Promise<void> {
  const { title, lost, isNewestTooFar = false } = loss;
  const round = randomUUID();
  const load = createLoad(network, random);
  const doMembersRun = lost.length <= 2;

  const kill = await network.isolate(lost);
  await restartCrashedSequencers(network);
  await createMarker(network, `before-backup-${round}`);
  const backup = await backUpAtRandomMoment(() => site.backUp(), load, random);

  // With two epochs, a restored sequencer needs a state transfer.
  if (doMembersRun || isNewestTooFar) await runDuring(load, () => waitForEpochs(network, isNewestTooFar ? 8 : 2));
  await createMarker(network, `before-loss-${round}`);
  if (isNewestTooFar) await site.backUp(['sequencer4']);

  let restored: string[] = [];
  const subject: Subject = {
    async lose() {
      const interrupted = load();
      await sleep(200);
      await kill();
      await site.lose(lost);
      if (lost.length > SEQUENCERS.length) await interrupted;
    },
    async recover(_, note) {
      const recover = async () => {
        restored = await site.recover(lost, note);
        note(`restored ${restored.join(', ')}`);
      };
      const recoverUnderLoad = lost.length === 1 ? () => runDuring(load, recover) : recover;
      note(await timeRecovery(network.starts, recoverUnderLoad, () => createMarker(network, `after-${round}`)));
    },
    async check() {
      if (doMembersRun) expect(restored.filter((node) => !isSequencer(node) && node !== 'site')).toEqual([]);
      const hasSurvivor = lost.length < SEQUENCERS.length && !SEQUENCERS.every((name) => restored.includes(name));
      await checkLedger(network, round, hasSurvivor);
      await checkBlocks(network);
    },
  };
  expectToComeBack(title, await playRound(subject, backup));
}

async function checkLedger(network: Network, round: string, keepsEverything: boolean): Promise<void> {
  const { ask, insist } = network;
  const ping = () => insist(() => 'ping participant counterparty 60');
  await insist(() => `party participant party-${randomUUID()} 60`);
  await ping();

  const listOfBoth = (what: string) =>
    Promise.all(PARTICIPANTS.map(async (name) => (await ask(`${what} ${name}`)).split(' ').toSorted()));
  const [contracts = [], ofCounterparty] = await listOfBoth('contracts');
  const [parties, knownToCounterparty] = await listOfBoth('parties');
  expect({ contracts: ofCounterparty, parties: knownToCounterparty }).toEqual({ contracts, parties });

  const kept = ['backup', 'loss'].filter((moment) => contracts.includes(`before-${moment}-${round}`));
  expect(kept).toEqual(keepsEverything ? ['backup', 'loss'] : ['backup']);

  const databases = PARTICIPANTS.map((name) => () => network.getServer(name).connect(name));
  await waitForMatchingCommitments(databases, ping);
}

/** All four have every block that any of them has now, with the same time. */
async function checkBlocks({ getServer }: Network): Promise<void> {
  const readHeight = async (name: Sequencer) =>
    Number(await getServer(name).sql(name, 'SELECT max(height) FROM seq_block_height'));
  const readHeights = () => Promise.all(SEQUENCERS.map(readHeight));

  const last = Math.max(...(await readHeights()));
  const haveCaughtUp = async () => Math.min(...(await readHeights())) >= last || undefined;
  await pollUntilDefined(haveCaughtUp, `block ${last} in all four sequencers`, 1000);

  const query = `SELECT count(*) || ' ' || md5(string_agg(bft_ts::text, ',' ORDER BY block_number)) FROM ord_metadata_output_blocks WHERE block_number <= ${last}`;
  const digests = await Promise.all(SEQUENCERS.map((name) => getServer(name).sql(getOrdererDatabase(name), query)));
  expect(digests).toEqual(SEQUENCERS.map(() => digests[0]));
}
