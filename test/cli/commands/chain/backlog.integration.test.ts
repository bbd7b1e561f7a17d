import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { openSigner } from '#features/shared/config.ts';
import { openVault } from '#features/shared/vaults.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { systemRetryTiming } from '#protocols/shared/retry.ts';
import { type NetworkCli, openNetworkCli, withTimes } from '#test/support/chain/network-cli.ts';
import { buildQbftSeal, buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { loadTestContext } from '#test/support/context.ts';
import { storeGenesisIfChanged } from '#vault/chain/genesis.ts';
import { readChainState } from '#vault/chain/state.ts';
import '#test/support/no-pauses.ts';
import { readTestTime } from '#test/support/clock.ts';

/** Raft, blocks 0 to 17. */
let chain: ToyChain;
/** The same up to block 5, and longer. */
let fork: ToyChain;
let network: NetworkCli;

beforeAll(async () => {
  chain = await buildToyChain(withTimes(buildBranch(18, 1), 0, 'ns'));
  fork = await extendChain(chain, 6, withTimes(buildBranch(20, 2), 6, 'ns'));
});
beforeEach(async () => {
  network = await openNetworkCli();
});
afterEach(async () => await network[Symbol.asyncDispose]());

const at = (head: number, { blocks } = chain) => ({ blocks, head });

async function backUpToBlock5(): Promise<void> {
  await network.start([at(5), at(5)]);
  expect((await network.run(1, 'backup')).json).toMatchObject({ head: { number: 5 }, warnings: [] });
}

describe('a responding node that blocks the export of all new blocks', () => {
  test.each([
    ['a validator', () => [at(17), at(17), at(5)], 'blocks 6 to 17 are not backed up; bank-2 stands still', 4],
    ['the monitor', () => [at(5), at(5), at(6)], 'the monitor stays at block 5, while bank-2 is at block 6', 4],
    [
      'a validator on another branch',
      () => [at(17), at(20, fork), at(17)],
      /bank-1 has 0x\w+ for block 6: it is on/,
      1,
    ],
  ])(
    'a chain backup fails with the error ConsensusStalled if %s does not confirm new blocks',
    async (_, nodes, text, doctorExit) => {
      await backUpToBlock5();
      await network.start(nodes());
      const error = { name: 'ConsensusStalled', message: expect.stringMatching(text) };
      expect(await network.run(2, 'backup')).toMatchObject({ exit: 4, json: { error } });
      expect((await network.run(2, 'doctor')).exit).toBe(doctorExit);
      expect((await network.run(2, 'status')).json).toMatchObject({
        chains: [{ last: { seq: 1 }, failed: { error } }],
      });
    },
  );

  test('a chain backup waits briefly for a node that is one block behind, and gives no warning', async () => {
    await backUpToBlock5();
    const [, late] = await network.start([at(6), at(5)]);
    jest.mocked(systemRetryTiming.pause).mockImplementationOnce(async () => late?.setHead(6));
    expect((await network.run(2, 'backup')).json).toMatchObject({ head: { number: 6 }, warnings: [], backlog: null });
  });

  test('a lagging node causes only a warning if enough other nodes confirm the blocks', async () => {
    await backUpToBlock5();
    await network.start([at(17), at(17), at(5)], 'agreement: 1');
    expect(await network.run(2, 'backup')).toMatchObject({
      exit: 0,
      json: { head: { number: 17 }, backlog: null, warnings: [expect.stringContaining('bank-2 has no block 17')] },
    });
  });
});

describe('a validator that does not answer', () => {
  test.each([
    [40, false],
    [600, true],
  ])('only a long validator outage raises an alarm (down for %d seconds, alarm: %s)', async (awaySeconds, fails) => {
    await backUpToBlock5();
    const [, validator] = await network.start([at(17), at(17)]);
    let waited = 0;
    validator?.onRequest(() => {
      if (waited < awaySeconds) validator.plan('drop');
    });
    jest.mocked(systemRetryTiming.pause).mockImplementation(async (seconds) => {
      // Shorter pauses are those between the attempts of one call.
      if (seconds >= 10) waited += seconds;
    });
    const { stderr } = await network.run(12, 'serve', '--once');
    expect([stderr.includes('RUN_FAILED raised'), /backup \S+ finished/.test(stderr)]).toEqual([fails, !fails]);
    expect(stderr).not.toContain('CONSENSUS_STALLED');
    jest.mocked(systemRetryTiming.pause).mockImplementation(async (_, signal) => signal.throwIfAborted());
  });
});

test('a backup warns if no node of a QBFT chain has produced a new block for an hour', async () => {
  const qbft = await buildToyChain([{}, { seal: buildQbftSeal() }]);
  await network.start([qbft, qbft]);
  await network.run(1, 'backup');
  expect((await network.run(1.5, 'backup')).json).toMatchObject({ code: 'SEALED', warnings: [] });
  expect(await network.run(2, 'backup')).toMatchObject({
    exit: 0,
    json: { warnings: [expect.stringMatching(/^no new block since 2026-11-01T01:00\S+ on the monitor, bank-1,/)] },
  });
  // Without its genesis, the chain may just be idle.
  expect(JSON.stringify((await network.run(2.5, 'status')).json)).not.toContain('CHAIN_HALTED');
});

test('a QBFT chain whose genesis delays empty blocks may be idle for that long', async () => {
  const qbft = await buildToyChain([{}, { seal: buildQbftSeal() }]);
  await network.start([qbft, qbft]);
  await network.run(1, 'backup');
  const vault = await openVault({ folder: join(network.cwd, 'vault') }, { path: String });
  const { head } = await readChainState(vault, 'consortium');
  const genesis = JSON.stringify({ config: { qbft: { emptyblockperiodseconds: 7200 } } });
  const source = { genesis, monitor: {} } as ChainSource;
  await storeGenesisIfChanged(
    { vault, clock: { now: readTestTime }, signer: await openSigner(await loadTestContext({ cwd: network.cwd })) },
    head!.value,
    source,
  );
  expect((await network.run(3, 'backup')).json).toMatchObject({ warnings: [] });
  expect((await network.run(5, 'backup')).json).toMatchObject({ warnings: [expect.stringMatching(/has halted/)] });
  expect((await network.run(5.5, 'status')).json).toMatchObject({
    assessment: {
      findings: expect.arrayContaining([expect.objectContaining({ alarm: 'CHAIN_HALTED', level: 'notify' })]),
    },
  });
});

describe('the RPO of a chain', () => {
  test.each([
    ['a validator', () => [at(17), at(9)], 'bank-1 stands still'],
    ['the monitor', () => [at(9), at(17)], 'the monitor stays at block 9'],
  ])('a chain’s backup becomes overdue if new blocks stay unsaved because %s is stuck', async (_, nodes, text) => {
    await network.start(nodes());
    const served = await network.run(12, 'serve', '--once');
    expect(served.stderr).toContain(`blocks 10 to 17 are not backed up; ${text}`);
    expect(served.stderr).toContain('RPO_EXCEEDED raised');
    expect((await network.run(12, 'status')).json).toMatchObject({
      code: 'OVERDUE',
      chains: [{ last: { head: { number: 9 } }, rpoSeconds: 12 * 3600 - 600, backlog: { newest: 17 } }],
    });
    expect((await network.run(12, 'verify', '--all')).json).toMatchObject({ chains: [{ findings: [] }] });
    expect((await network.run(18, 'serve', '--once')).stderr).toContain('CONSENSUS_STALLED raised');

    await network.start([at(17), at(17)]);
    expect((await network.run(19, 'serve', '--once')).stderr).toContain('RPO_EXCEEDED cleared');
    expect((await network.run(19, 'status')).json).toMatchObject({ code: 'ON_TIME', chains: [{ backlog: null }] });
  });

  test.each([
    ['no node has a new block', ''],
    ['its newest blocks lack confirmations', 'confirmations: 3'],
  ])('a chain backup that saves no blocks still counts as on time if %s', async (_, settings) => {
    await network.start([at(17), at(17)], settings);
    await network.run(1, 'backup');
    expect(await network.run(100, 'backup')).toMatchObject({ exit: 0, json: { files: [], warnings: [] } });
    expect((await network.run(101, 'status')).json).toMatchObject({ code: 'ON_TIME', chains: [{ rpoSeconds: 3600 }] });
  });

  test('a chain’s backup becomes overdue if new blocks stay unsaved because they are never finalized', async () => {
    await network.start([{ ...at(17), finalized: 9 }, at(17)]);
    expect((await network.run(1, 'backup')).json).toMatchObject({ head: { number: 9 }, backlog: null });
    expect((await network.run(12, 'backup')).exit).toBe(0);
    const status = await network.run(12, 'status');
    expect(status.json).toMatchObject({ code: 'OVERDUE', chains: [{ rpoSeconds: 12 * 3600 - 600 }] });
  });
});
