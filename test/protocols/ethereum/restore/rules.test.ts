import { describe, expect, test } from '@jest/globals';
import { chooseImportMethod, isQuorumWithoutConsensusEngine } from '#protocols/ethereum/restore/import-method.ts';
import { findLiveRulesDifferingFromGenesis } from '#protocols/ethereum/restore/rules.ts';

const NOBODY = `0x${'0'.repeat(40)}`;
const SOMEBODY = `0x${'aB'.repeat(20)}`;
const qbft = { epochlength: 50, blockperiodseconds: 2 };

/** What GoQuorum 24.4.1 adds to a config when it reports it. */
const reportedByQuorum = (more: object = {}) => ({
  chainId: 7,
  homesteadBlock: 0,
  eip150Hash: `0x${'0'.repeat(64)}`,
  qbft: { ...qbft, requesttimeoutseconds: 0, policy: 0, validatorcontractaddress: NOBODY, validators: null },
  isQuorum: true,
  txnSizeLimit: 64,
  maxCodeSize: 32,
  isMPS: false,
  ...more,
});
const genesis = (more: object = {}) => ({ config: { chainId: 7, homesteadBlock: 0, qbft, ...more } });

describe('the rules that a genesis lacks', () => {
  const shorter = { block: 8, blockperiodseconds: 1 };
  const reported = { ...shorter, validatorcontractaddress: NOBODY, validators: null };

  test.each([
    ['defaults', {}, {}],
    ['a transition with defaults', { transitions: [shorter] }, { transitions: [reported] }],
    [
      'other forms of names, numbers and addresses',
      { transitions: [{ Block: 8, BLOCKREWARD: '16', validators: [SOMEBODY] }] },
      { transitions: [{ block: 8, blockReward: '0x10', validators: [SOMEBODY.toLowerCase()] }] },
    ],
    ['an engine from a transition', { qbft: null, transitions: [{ block: 0, algorithm: 'QBFT' }] }, {}],
    ['Besu’s older name of a fork', { constantinopleFixBlock: 4 }, { petersburgBlock: 4 }],
    ['Besu’s defaults for Clique', { clique: {} }, { clique: { epochLength: 30_000, blockPeriodSeconds: 15 } }],
  ])('a genesis file matches the running node’s chain config despite %s', (_, file, live) => {
    expect(findLiveRulesDifferingFromGenesis(genesis(file), reportedByQuorum(live))).toEqual([]);
  });

  test.each([
    [{}, { transitions: [reported] }, 'the transition at block 8'],
    [
      { transitions: [{ ...shorter, blockperiodseconds: 3 }] },
      { transitions: [reported] },
      'the transition at block 8',
    ],
    [{}, { berlinBlock: 0 }, 'berlinblock 0'],
    [{ shanghaiTime: 5 }, { shanghaiTime: 9 }, 'shanghaitime 9'],
    [{}, { chainId: 8 }, 'chainid 8'],
    [{}, { qbft: { blockPeriodSeconds: 5 } }, 'qbft.blockperiodseconds 5'],
    [{}, { ibft2: {} }, 'ibft2'],
    [{}, { maxCodeSizeConfig: [{ block: 0, size: 64 }] }, 'maxcodesizeconfig'],
  ])('comparing genesis %j with a running node’s config %j reports the difference "%s"', (file, live, missing) => {
    expect(findLiveRulesDifferingFromGenesis(genesis(file), reportedByQuorum(live))).toEqual([missing]);
  });
});

describe('the import method for GoQuorum', () => {
  test.each([
    [{ qbft: { ...qbft, validatorContractAddress: SOMEBODY } }, 'a contract names'],
    [{ qbft, transitions: [{ block: 9, validatorcontractaddress: SOMEBODY }] }, 'a contract names'],
    [{ qbft, transitions: [{ block: 9, validators: [SOMEBODY] }] }, 'a transition names the validators'],
    [{ transitions: [{ block: 0, algorithm: 'qbft' }] }, 'only a transition names the consensus'],
    [{ istanbul: { testQBFTBlock: 9 } }, 'no block period'],
    [{ istanbul: {}, transitions: [{ block: 9, '2FPlus1Enabled': true }] }, 'no block period'],
  ])('restoring a GoQuorum chain needs a running node if its genesis config is %j', (config, why) => {
    expect(chooseImportMethod('quorum', { config })).toEqual({ kind: 'running', why: expect.stringContaining(why) });
    expect(chooseImportMethod('besu', { config })).toEqual({ kind: 'offline' });
    expect(isQuorumWithoutConsensusEngine('quorum', { config })).toBe(false);
  });

  test.each([
    [{ qbft: { ...qbft, validatorcontractaddress: NOBODY }, transitions: [{ block: 9, validators: [] }] }, false],
    [{ clique: { period: 1 } }, false],
    [{ transitions: [{ block: 9, contractsizelimit: 64 }] }, true],
  ])('a GoQuorum chain’s blocks are imported while the node is stopped if its genesis config is %j', (config, raft) => {
    expect(chooseImportMethod('quorum', { config })).toEqual({ kind: 'offline' });
    expect([
      isQuorumWithoutConsensusEngine('quorum', { config }),
      isQuorumWithoutConsensusEngine('geth', { config }),
    ]).toEqual([raft, false]);
  });

  test('a chain whose genesis file sets no time between blocks is imported with the minimum, one second', () => {
    expect(chooseImportMethod('quorum', { nonce: '0x0', config: { qbft: { epochlength: 50 } } })).toEqual({
      kind: 'offline',
      genesis: { nonce: '0x0', config: { qbft: { epochlength: 50, blockperiodseconds: 1 } } },
    });
  });
});
