import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from '@jest/globals';
import type { HostedServer } from '#test/support/postgres/database-host.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { Network } from '../network.ts';
import { type Heights, readHeights, readOrdererRows } from '../orderer-rows.ts';

/** `gap`: the orderer makes the missing blocks again. `hang`: an epoch with a topology change ends among them. */
export type Outcome = 'gap' | 'hang';

/** An idle orderer makes a block every five seconds. */
const STANDSTILL_MS = 30_000;

/** Under load, stops the stream to the orderer's standby until it has stopped at a moment with this outcome. */
export async function cutOffOrderer(network: Network, standby: HostedServer, outcome: Outcome): Promise<void> {
  const readStandby = async () => {
    const toSequencer = () => network.getServer('sequencer').connect(network.getName('sequencer'));
    return readHeights(await readOrdererRows(toSequencer, () => standby.connect(network.getName('cantonbft'))));
  };
  const hasOutcome = ({ isTopologyChanging, completed }: Heights) =>
    outcome === 'gap' ? !isTopologyChanging : isTopologyChanging && completed % 10 < 7;

  const primary = await standby.sql('postgres', 'SHOW primary_conninfo');
  const tryCutOff = async () => {
    if (!hasOutcome(await readStandby())) return undefined;

    await setPrimary(standby, '');
    const isReplayed = async () => (await standby.sql('postgres', IS_REPLAYED)) === 'true' || undefined;
    await pollUntilDefined(isReplayed, 'the end of the stream', 50);
    const heights = await readStandby();
    if (hasOutcome(heights)) return heights;

    await setPrimary(standby, primary ?? '');
    return undefined;
  };
  const { newestEpoch } = await pollUntilDefined(tryCutOff, `a moment for a ${outcome}`, 300);
  if (outcome === 'gap') return;

  const hasEpochEnded = async () => readHeights(await network.readRows()).newestEpoch > newestEpoch || undefined;
  await pollUntilDefined(hasEpochEnded, 'the end of the epoch', 300);
}

const IS_REPLAYED = `SELECT NOT EXISTS (SELECT FROM pg_stat_wal_receiver)
  AND pg_last_wal_replay_lsn() >= pg_last_wal_receive_lsn()`;

async function setPrimary(standby: HostedServer, connection: string): Promise<void> {
  await standby.sql('postgres', `ALTER SYSTEM SET primary_conninfo = $$${connection}$$`);
  await standby.sql('postgres', 'SELECT pg_reload_conf()');
}

/** Starts the sequencer, requires that its orderer stops before it has the missing blocks, and kills it. */
export async function expectOrdererToHang(network: Network): Promise<string> {
  const read = async () => readHeights(await network.readRows());
  await network.start(['sequencer']);

  let heights = await read();
  for (let earlier = -1; heights.output > earlier && heights.output <= heights.sequencer; heights = await read()) {
    earlier = heights.output;
    await sleep(STANDSTILL_MS);
  }
  await network.kill();

  expect(heights.output).toBeLessThan(heights.sequencer);
  return `refused, and the orderer hung at ${heights.output} with its sequencer at ${heights.sequencer}`;
}
