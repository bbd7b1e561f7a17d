import { resolve } from 'node:path';
import { test } from '@jest/globals';
import { findGeth } from '#test/support/chain/geth.ts';
import { findVersitygw } from '#test/support/emulators/versitygw.ts';
import { createBesuDriver } from '../besu.ts';
import { createCliqueDriver } from '../geth.ts';
import { createGoQuorumDriver } from '../goquorum.ts';
import {
  addReward,
  addRewardForPastBlock,
  backdateBerlin,
  type MemberRound,
  playMemberRound,
  raiseSizeLimit,
  replaceValidatorContract,
} from './member-rounds.ts';

const readProgram = (variable: string): string => (process.env[variable] ? resolve(process.env[variable]) : '');
const besu = createBesuDriver(readProgram('LEDGERHOLD_BESU'));
const goQuorum = createGoQuorumDriver(readProgram('LEDGERHOLD_GOQUORUM'));
const geth = createCliqueDriver(findGeth('1.13.15') ?? '');
const VERSITYGW = findVersitygw() ?? '';

const TIME_LIMIT_MS = 45 * 60_000;

const ROUNDS: Readonly<Record<string, MemberRound>> = {
  'Besu, a raised contract size limit': { driver: besu, rewrite: raiseSizeLimit },
  'Besu, a reward': { driver: besu, rewrite: addReward },
  'Besu, a new validator contract': { driver: besu, rewrite: replaceValidatorContract },
  'GoQuorum, a reward': { driver: goQuorum, rewrite: addReward },
  'GoQuorum, a transition for a past block': { driver: goQuorum, rewrite: addRewardForPastBlock },
  'GoQuorum, a change before the first backup': { driver: goQuorum, rewrite: addReward, lacksOldGenesis: true },
  'geth, a fork that is backdated to block 0': { driver: geth, rewrite: backdateBerlin },
};

for (const [name, round] of Object.entries(ROUNDS)) {
  const isInstalled = round.driver.binary !== '' && VERSITYGW !== '';
  (isInstalled ? test : test.skip)(
    `${name}: only a member’s bucket is left`,
    () => playMemberRound(VERSITYGW, round),
    TIME_LIMIT_MS,
  );
}
