import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createBlockHeaderFromRLP } from '@ethereumjs/block';
import { Common, Hardfork, Mainnet } from '@ethereumjs/common';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { computeBlockHash } from '#protocols/ethereum/blocks/hash.ts';
import { getCandidateHashRules, HASH_RULES } from '#protocols/ethereum/blocks/hash-rules.ts';
import { createKeccak256, type Keccak, toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { createEmptyBlockLayout, parseBlockOffsetsIntoLayout } from '#protocols/ethereum/blocks/layout.ts';
import { createBlockSplitter } from '#protocols/ethereum/blocks/splitter.ts';
import { verifyChainFile } from '#protocols/ethereum/verify-file.ts';
import {
  describeRecordedChains,
  describeWithRecordings,
  PRIVATE_CHAINS,
  readRecordedChain,
} from '../../support/chain/recordings.ts';
import { readFixture } from '../../support/fixtures.ts';

let keccak: Keccak;
beforeAll(async () => {
  keccak = await createKeccak256();
});

const unpacked = mkdtempSync(join(tmpdir(), 'ledgerhold-chains-'));
afterAll(() => rmSync(unpacked, { recursive: true }));

function unpackChain(file: string): string {
  const path = join(unpacked, 'chain.rlp');
  writeFileSync(path, readRecordedChain(file));
  return path;
}

/** Every block's number, header and hash, by the rule that its header tells. */
function blocksOf(file: string): { number: number; header: Uint8Array; hash: string }[] {
  const found: { number: number; header: Uint8Array; hash: string }[] = [];
  const layout = createEmptyBlockLayout();
  const cutter = createBlockSplitter((bytes, at, end) => {
    parseBlockOffsetsIntoLayout(bytes, at, end, layout);
    const [rule = 'keccak'] = getCandidateHashRules(bytes, layout, 'auto');
    const header = bytes.slice(layout.header, layout.headerEnd);
    found.push({ number: layout.number, header, hash: toHex(computeBlockHash(bytes, layout, rule, keccak)) });
  });
  cutter.push(readRecordedChain(file));
  cutter.end();
  return found;
}

describeRecordedChains((chains) => {
  test.each(chains)('the real chain export $file passes verification', async ({ file, first, last, head, rules }) => {
    const report = await verifyChainFile(unpackChain(file), { rule: 'auto', keccak });
    expect(report).toMatchObject({ blocks: last - first + 1, unchecked: 0, problems: [], moreProblems: 0 });
    expect(report).toMatchObject({ first: { number: first }, last: { number: last, hash: head }, rules });
  });
});

describe('block hashes of private chains', () => {
  test.each([
    ['qbft', 'private-chains/qbft'],
    ['ibft', 'private-chains/ibft'],
    ['keccak', 'private-chains/raft'],
  ] as const)('a real chain with %s block hashes verifies with that hashing scheme only', async (rule, folder) => {
    const file = PRIVATE_CHAINS.map((chain) => chain.file).find((name) => name.startsWith(folder)) ?? '';
    for (const other of HASH_RULES) {
      const { problems } = await verifyChainFile(unpackChain(file), { rule: other, keccak });
      expect({ other, proven: problems.length === 0 }).toEqual({ other, proven: other === rule });
    }
  });

  test.each(['ibft', 'qbft', 'raft'])('block hashes computed from %s match the live node’s', (chain) => {
    const file = `private-chains/${chain}/${chain === 'raft' ? 'chain' : 'chain-node0'}.rlp`;
    const recorded = JSON.parse(readFixture(`private-chains/${chain}/hashes-node0-live.json`).toString()) as unknown;
    const ours = blocksOf(file).map(({ hash }) => hash);
    const theirs = (Array.isArray(recorded) ? recorded : Object.values(recorded as object)) as string[];
    expect(theirs.length).toBeGreaterThan(70);
    expect(ours.slice(0, theirs.length)).toEqual(theirs.slice(0, ours.length));
  });

  test.each(['ibft', 'qbft'])(
    'two validators export the same %s chain as different bytes, but with the same block hashes',
    (chain) => {
      const [one, other] = [0, 1].map((node) => `private-chains/${chain}/chain-node${node}.rlp`) as [string, string];
      expect(readRecordedChain(one).equals(readRecordedChain(other))).toBe(false);
      expect(blocksOf(one).map(({ hash }) => hash)).toEqual(blocksOf(other).map(({ hash }) => hash));
    },
  );
});

describeWithRecordings('block hashes of public chains', () => {
  test('block hashes match the EthereumJS library, from Ethereum’s first blocks to recent block formats', () => {
    for (const [file, count] of [
      ['besu-mainnet/blocks-0-999.rlp', 1000],
      ['execution-apis/chain.rlp', 54],
    ] as const) {
      const blocks = blocksOf(file);
      expect(blocks).toHaveLength(count);
      for (const { header, hash } of blocks) expect({ hash: theirHash(header) }).toEqual({ hash });
    }
  });
});

/** By the first of their hard forks that takes as many fields. */
function theirHash(header: Uint8Array): string {
  const forks = [Hardfork.Chainstart, Hardfork.London, Hardfork.Shanghai, Hardfork.Cancun, Hardfork.Prague];
  for (const hardfork of forks) {
    try {
      const common = new Common({ chain: Mainnet, hardfork });
      const theirs = createBlockHeaderFromRLP(header, { common, skipConsensusFormatValidation: true });
      return toHex(theirs.hash());
    } catch {
      continue;
    }
  }
  return 'none of their hard forks takes it';
}
