import { expect, test } from '@jest/globals';
import { listChangedRules } from '#protocols/ethereum/genesis/past-rules.ts';

const HEAD = { block: 100, time: 1_700_000_000 };
const BASE = { chainId: 7, berlinBlock: 0, qbft: { blockperiodseconds: 2 } };
const compare = (changes: object, before = {}) =>
  listChangedRules({ config: { ...BASE, ...before } }, { config: { ...BASE, ...before, ...changes } }, HEAD);

test.each<[string, object]>([
  ['boot nodes', { discovery: { bootnodes: ['enode://a'] } }],
  ['another notation', { chainId: '0x7', qbft: { blockPeriodSeconds: 2 } }],
  ['a timeout', { qbft: { blockperiodseconds: 2, requesttimeoutseconds: 9 } }],
  ['a future fork with its settings', { londonBlock: 101, zeroBaseFee: true }],
  ['a future fork by time', { cancunTime: HEAD.time + 1, blobSchedule: { cancun: { target: 3 } } }],
  ['a future transition of Besu', { transitions: { qbft: [{ block: 101, blockreward: '5' }] } }],
  ['a future transition of GoQuorum', { transitions: [{ block: 101, contractSizeLimit: 64 }] }],
])('%s changes no rule of past blocks', (_, changes) => expect(compare(changes)).toEqual([]));

test.each<[string, object]>([
  ['contractsizelimit', { contractSizeLimit: 99_999 }],
  ['qbft.blockreward', { qbft: { blockperiodseconds: 2, blockreward: '5' } }],
  ['londonblock', { londonBlock: 100 }],
  ['berlinblock', { berlinBlock: 500 }],
  ['transitions[3].blockreward', { transitions: [{ block: 3, blockReward: '5' }] }],
  ['unheardof', { unheardOf: true }],
])('a change of %s is one', (path, changes) => expect(compare(changes)).toEqual([path]));

test('Besu applies a transition for a future block to past ones, once a fork by time is active', () => {
  const transitions = { qbft: [{ block: 500, miningbeneficiary: '0x01' }] };
  expect(compare({ transitions }, { shanghaiTime: 0 })).toEqual(['transitions.qbft[500].miningbeneficiary']);
});
