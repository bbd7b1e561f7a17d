import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { type NetworkCli, openNetworkCli, withTimes } from '#test/support/chain/network-cli.ts';
import {
  buildIbftSeal,
  buildQbftSeal,
  buildToyChain,
  type ToyBlock,
  type ToyChain,
} from '#test/support/chain/toy-chain.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import '#test/support/no-pauses.ts';

let network: NetworkCli;
beforeEach(async () => {
  network = await openNetworkCli();
});
afterEach(async () => await network[Symbol.asyncDispose]());

type Consensus = (blocks: ToyBlock[], from: number) => ToyBlock[];
const qbft: Consensus = (blocks) => blocks.map((block) => ({ ...block, seal: buildQbftSeal() }));
const ibft: Consensus = (blocks) => blocks.map((block) => ({ ...block, seal: buildIbftSeal() }));
const raft: Consensus = (blocks, from) => withTimes(blocks, from, 'ns');
const plain: Consensus = (blocks) => blocks;

/** Backs up blocks 0 to 11. The later branch has other blocks from 5 on, up to 17. */
async function backUpEarlier(consensus: Consensus): Promise<{ earlier: ToyChain; later: ToyChain }> {
  const earlier = await buildToyChain([{}, ...consensus(buildBranch(11, 1), 1)]);
  await network.start([earlier, earlier], 'blocksPerFile: 4');
  expect((await network.run(1, 'backup')).exit).toBe(0);
  return { earlier, later: await extendChain(earlier, 5, consensus(buildBranch(13, 2), 5)) };
}

const REPLACED = { first: 5, last: 11, set: 'consortium/1' };

describe('blocks that the chain replaced after their backup', () => {
  test.each([
    ['QBFT', qbft, {}],
    ['IBFT', ibft, {}],
    ['Raft', raft, {}],
    ['a chain with `finalized`', plain, { finalized: 17 }],
  ])(
    'a chain backup warns if already saved blocks of %s have since been replaced on the chain',
    async (_, consensus, finality) => {
      const { later } = await backUpEarlier(consensus);
      await network.start([{ ...later, ...finality }, later]);
      expect(await network.run(2, 'backup')).toMatchObject({
        exit: 0,
        json: { replaced: REPLACED, warnings: [expect.stringContaining('restore plan --set consortium/1')] },
      });
    },
  );

  test('a backup does not warn about replaced blocks on a chain where reorganizations are normal', async () => {
    const { later } = await backUpEarlier(plain);
    await network.start([later, later]);
    const { json } = await network.run(2, 'backup');
    expect(json).toMatchObject({ replaced: null, warnings: [], orphaned: [expect.any(String), expect.any(String)] });
  });

  test('a one-day alarm is raised if a chain replaces backed-up blocks that should have been final', async () => {
    const { later } = await backUpEarlier(qbft);
    await network.start([later, later]);
    const doctor = await network.run(2, 'doctor');
    expect([doctor.exit, JSON.stringify(doctor.json)]).toEqual([1, expect.stringContaining('backed-up 5 to 11')]);
    await network.run(2, 'backup');
    expect((await network.run(6, 'serve', '--once')).stderr).toContain('BLOCKS_REPLACED raised');
    expect((await network.run(24, 'serve', '--once')).stderr).not.toContain('BLOCKS_REPLACED');
    expect((await network.run(24, 'status')).json['warnings']).toEqual([expect.stringContaining('were replaced')]);
    expect((await network.run(30, 'serve', '--once')).stderr).toContain('BLOCKS_REPLACED cleared');
    expect((await network.run(30, 'status')).json).toMatchObject({ warnings: [], chains: [{ replaced: [REPLACED] }] });
    const verified = await network.run(30, 'verify', '--all');
    expect(verified).toMatchObject({ exit: 0, json: { chains: [{ findings: [{ code: 'BLOCKS_REPLACED' }] }] } });
  });

  test('a restore plan can use a chain backup whose blocks the chain has since replaced', async () => {
    const { earlier, later } = await backUpEarlier(qbft);
    await network.start([later, later]);
    await network.run(2, 'backup');
    const plan = async (set: string, out: string) => {
      expect((await network.run(3, 'restore', 'plan', '--set', set, '--out', out)).exit).toBe(0);
      const { head, earlierBranch } = ChainRestorePlan.parse(
        JSON.parse(await readFile(join(network.cwd, out), 'utf8')),
      );
      return [head.hash, earlierBranch];
    };
    for (const [n, set] of ['consortium/1', '1', '2026-11-01T01:00:00Z'].entries()) {
      expect(await plan(set, `${n}.json`)).toEqual([earlier.hashes[11], true]);
    }
    await writeFile(join(network.cwd, 'genesis.json'), '{"config":{}}');
    const client = ['--genesis', 'genesis.json', '--binary', (await installToyClient(network.cwd)).binary];
    const apply = ['restore', 'apply', '0.json', '--to', 'node', '--dry-run', '--accept', 'other-branch', ...client];
    expect((await network.run(3, ...apply)).json).toMatchObject({ code: 'PREVIEWED', plan: { head: { number: 11 } } });
    expect(await plan('latest', 'latest.json')).toEqual([later.hashes[17], undefined]);
    expect((await network.run(3, 'restore', 'plan', '--set', '3')).json).toMatchObject({
      error: { name: 'NoSuchSet', remedy: expect.stringContaining('consortium/1, consortium/2') },
    });
  });
});

test('a chain backup advises waiting for a lagging node only if other nodes have the missing blocks', async () => {
  const { earlier, later } = await backUpEarlier(qbft);
  const old = { ...earlier, head: 4 };
  const rebuilding = { ...later, head: 7 };
  for (const [nodes, message, remedy] of [
    [[old, earlier], /block 4, but the history ends with block 11$/, /Let the monitor catch up/],
    [[old, old], /bank-1 has no block 11/, /^Do not wait/],
    [[rebuilding, rebuilding, earlier], /block 7 of another branch.*bank-1 has no block 11$/, /^Do not wait/],
    [[rebuilding, earlier], /of another branch/, /Use one of them as monitor/],
  ] as const) {
    await network.start(nodes);
    expect((await network.run(2, 'backup')).json).toMatchObject({
      error: { name: 'NodeBehind', message: expect.stringMatching(message), remedy: expect.stringMatching(remedy) },
    });
  }
});
