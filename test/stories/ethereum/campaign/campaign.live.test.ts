import { resolve } from 'node:path';
import { afterAll, describe, test } from '@jest/globals';
import { createSeriesRandom } from '../../campaign/moments.ts';
import { createBesuDriver } from '../besu.ts';
import { createGoQuorumDriver } from '../goquorum.ts';
import {
  activateShanghai,
  contract,
  killProposer,
  longerPeriod,
  raisePeriodInPlace,
  replaceValidators,
  reward,
  shorterPeriod,
  transitionByBlock,
  transitionByTime,
  voteInAndOut,
} from './events.ts';
import { playChainRound, type RoundSpec } from './rounds.ts';
import { openStage, type Stage, type StageSpec } from './stage.ts';

const readProgram = (variable: string): string => (process.env[variable] ? resolve(process.env[variable]) : '');
const BESU = readProgram('LEDGERHOLD_BESU');
/** A release before 26.4, from which the network is upgraded. */
const OLD_BESU = readProgram('LEDGERHOLD_OLD_BESU');
const GOQUORUM = readProgram('LEDGERHOLD_GOQUORUM');

const TIME_LIMIT_MS = 30 * 60_000;
const LONDON = { berlinBlock: 0, londonBlock: 0, zeroBaseFee: true };

/** `firstBinary`: the program of a network that is started for this round. */
type Round = RoundSpec & { readonly firstBinary?: string };

/** Each round continues with the network that the one before has recovered. Alone, or after a failure, it starts one. */
function describeSeries(
  series: string,
  spec: Omit<StageSpec, 'random'>,
  rounds: Readonly<Record<string, Round>>,
): void {
  describe(series, () => {
    let stage: Stage | undefined;
    const close = async () => {
      await stage?.[Symbol.asyncDispose]();
      stage = undefined;
    };
    afterAll(close);

    for (const [name, { firstBinary: binary = spec.binary, ...round }] of Object.entries(rounds)) {
      const play = async () => {
        stage ??= await openStage({ ...spec, binary, random: createSeriesRandom(series) });
        await playChainRound(`${series}, ${name}:`, stage, round).catch(async (error: unknown) => {
          await close();
          throw error;
        });
      };
      (binary === '' || spec.binary === '' ? test.skip : test)(`${name}: ${round.loses} lost`, play, TIME_LIMIT_MS);
    }
  });
}

describeSeries(
  'Besu with Shanghai',
  { binary: BESU, createDriver: createBesuDriver, forks: { ...LONDON, shanghaiTime: 0 } },
  {
    'an upgrade of the client': { firstBinary: OLD_BESU, events: [(stage) => stage.upgrade(BESU)], loses: 'one node' },
    'a longer period by block': {
      events: [transitionByBlock(longerPeriod)],
      loses: 'all nodes',
      needsCorrection: true,
    },
    'a shorter period by time': { events: [transitionByTime(shorterPeriod)], loses: 'a quorum' },
    'a reward by time': { events: [transitionByTime(reward)], loses: 'one node' },
  },
);

describeSeries(
  'Besu with Shanghai and transitions of the state',
  { binary: BESU, createDriver: createBesuDriver, forks: { ...LONDON, shanghaiTime: 0 } },
  { 'a reward by block': { events: [transitionByBlock(reward)], loses: 'one node', needsCorrection: true } },
);

describeSeries(
  'Besu without Shanghai',
  { binary: BESU, createDriver: createBesuDriver, forks: LONDON },
  {
    'votes and a killed proposer': { events: [voteInAndOut, killProposer], loses: 'one node' },
    'a period raised in place': { events: [raisePeriodInPlace], loses: 'a quorum', needsCorrection: true },
    'validators by transition': { events: [replaceValidators], loses: 'all nodes' },
    'a validator contract by block': { events: [transitionByBlock(contract)], loses: 'one node' },
    'Shanghai by time': { events: [activateShanghai], loses: 'one node' },
  },
);

describeSeries(
  'GoQuorum',
  { binary: GOQUORUM, createDriver: createGoQuorumDriver, forks: {} },
  {
    'votes and a killed proposer': { events: [voteInAndOut, killProposer], loses: 'one node' },
    'a period raised in place': { events: [raisePeriodInPlace], loses: 'all nodes', needsCorrection: true },
    'a shorter period by block': {
      events: [transitionByBlock(shorterPeriod)],
      loses: 'a quorum',
      forgetsGenesis: true,
    },
    'a reward by block': { events: [transitionByBlock(reward)], loses: 'all nodes', forgetsGenesis: true },
  },
);
