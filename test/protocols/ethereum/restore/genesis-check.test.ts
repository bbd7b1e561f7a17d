import { describe, expect, test } from '@jest/globals';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { encodeRlp } from '#protocols/ethereum/blocks/rlp-write.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { findGenesisDifferences, findUnsupportedConsensusProblem } from '#protocols/ethereum/restore/genesis-check.ts';
import { readFixture } from '#test/support/fixtures.ts';

const keccak = await createKeccak256();

describe('a genesis file', () => {
  // Block 0 of `geth --dev`'s kind: one account with code and storage, made with geth's own rules by hand.
  const words = (...digits: string[]) => digits.map((each) => Buffer.from(each, 'hex'));
  const header = (stateRoot: string) => [
    ...words('00'.repeat(32), '00'.repeat(32), '00'.repeat(20), stateRoot, '00'.repeat(32), '00'.repeat(32)),
    ...words('00'.repeat(256), '01', '', '47b760', '', '5f', 'abcd', '00'.repeat(32), '0000000000000042'),
  ];
  /** Of no account at all. */
  const EMPTY = '56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421';
  const block = encodeRlp([header(EMPTY), [], []]);
  const genesis = {
    config: {},
    difficulty: '0x1',
    gasLimit: '4700000',
    timestamp: 95,
    nonce: '0x42',
    extraData: '0xABcd',
    alloc: {},
  };

  test('a genesis file that matches the chain passes, however it spells numbers and names', () => {
    expect(findGenesisDifferences(genesis, block, keccak)).toEqual([]);
    const { extraData, gasLimit, ...rest } = genesis;
    expect(findGenesisDifferences({ ...rest, extradata: extraData, gaslimit: gasLimit }, block, keccak)).toEqual([]);
    expect(findGenesisDifferences({ config: {} }, block, keccak)).toEqual([]);
    expect(findGenesisDifferences({ ...genesis, parentHash: '0x0', mixHash: '0x00' }, block, keccak)).toEqual([]);
  });

  test('comparing a genesis file with block 0 tolerates null or malformed fields in its initial accounts', () => {
    const withAccount = (account: object) => ({ ...genesis, alloc: { ['22'.repeat(20)]: account } });
    expect(findGenesisDifferences(withAccount({ balance: '1', code: null, storage: null }), block, keccak)).toEqual([
      'alloc',
    ]);
    expect(findGenesisDifferences(withAccount({ storage: { '0x01': 'zz' } }), block, keccak)).toEqual([]);
  });

  test.each([
    ['difficulty', { difficulty: '0x2' }],
    ['gasLimit', { gasLimit: 'much' }],
    ['timestamp', { timestamp: '0x0' }],
    ['extraData', { extraData: '0xabce' }],
    ['nonce', { nonce: '0x43' }],
    ['mixHash', { mixHash: '0x1' }],
    ['coinbase', { coinbase: `0x${'11'.repeat(20)}` }],
    ['alloc', { alloc: { ['22'.repeat(20)]: { balance: '1' } } }],
  ])('a genesis file whose %s differs from block 0 is detected', (name, other) => {
    expect(findGenesisDifferences({ ...genesis, ...other }, block, keccak)).toEqual([name]);
  });
});

describe('the genesis of a recorded network', () => {
  const json = (name: string) => JSON.parse(readFixture(`private-chains/${name}/genesis.json`).toString());

  test.each([
    ['qbft', 'chain-node0.rlp', 'ibft'],
    ['ibft', 'chain-node0.rlp', 'raft'],
    ['raft', 'chain.rlp', 'qbft'],
  ])('block 0 of a real %s chain matches only its own genesis file', async (name, chain, other) => {
    const bytes = readFixture(`private-chains/${name}/${chain}`);
    for await (const block of splitBlocks([bytes] as unknown as AsyncIterable<Uint8Array>)) {
      expect(findGenesisDifferences(json(name), block, keccak)).toEqual([]);
      expect(findGenesisDifferences(json(other), block, keccak)).toContain('alloc');
      const accounts = Object.entries(json(name).alloc as Record<string, object>);
      const alloc = Object.fromEntries(accounts.map(([address, account]) => [address, { ...account, nonce: '0x1' }]));
      expect(findGenesisDifferences({ ...json(name), alloc }, block, keccak)).toEqual(['alloc']);
      break;
    }
  });
});

test('Besu may have GoQuorum’s IBFT in its genesis only with a block at which QBFT starts', () => {
  const findProblem = (qbft: object) => findUnsupportedConsensusProblem({ config: { ibft: {}, qbft } }, 'besu');
  expect([{ startblock: 31 }, { startBlock: 31 }].map(findProblem)).toEqual([undefined, undefined]);
  expect(findProblem({})).toBe('is for quorum (config.ibft), not for besu');
});
