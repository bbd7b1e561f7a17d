import { expect, test } from '@jest/globals';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { toStartCommands } from '#ledgers/ethereum/restore/steps.ts';
import type { Client } from '#protocols/ethereum/clients.ts';

/** The steps for a network whose survivor is at block 152, while an export goes on to block 156. */
const listNetworkSteps = (client: Client, config?: object): string[] =>
  toStartCommands({
    ctx: {
      clock: { now: () => new Date(0) },
      signal: AbortSignal.any([]),
      formatCommand: () => 'check',
      resolvePath: String,
    },
    file: 'plan.json',
    needsTessera: false,
    paths: { binary: client, datadir: 'data', genesis: 'genesis.json', args: [] },
    genesis: config && { config },
    plan: {
      client,
      head: { number: 150 },
      survivors: [{ name: 'bank-a', kind: 'node', state: 'ahead', head: 152, text: '' }],
      saved: { file: 'saved.rlp', last: { number: 156, hash: '' } },
    } as ChainRestorePlan,
  }).network.map(({ run, why }) => `${run}: ${why}`);

test('every Besu node gets the saved blocks and is checked before any node has a peer', () => {
  const steps = listNetworkSteps('besu', { qbft: {} });
  expect(steps.slice(1)).toEqual(
    [
      /start each surviving node with --p2p-enabled=false/,
      /^# Stop every node/,
      /blocks import .*saved\.rlp.*every node, also the survivors/,
      /^# Start every node with --p2p-enabled=false/,
      /^check --wait/,
      /start all validators together/,
      /turns up later.*--p2p-enabled=false/,
    ].map((pattern) => expect.stringMatching(pattern)),
  );
  expect(steps.join('\n')).not.toMatch(/--max-?peers|--mine/);
});

test.each([
  ['geth', { clique: {} }],
  ['quorum', { qbft: {} }],
] as const)('no %s node is started with sealing on before all have the saved blocks', (client, config) => {
  const steps = listNetworkSteps(client, config);
  const before = steps.slice(
    0,
    steps.findIndex((step) => step.startsWith('check --wait')),
  );
  expect(before).toContainEqual(expect.stringContaining('saved.rlp'));
  const starts = before.filter((step) => /\bstart (each|the)/i.test(step));
  expect(starts.map((step) => step.includes('without --mine'))).toEqual([true, true, true]);
});

test('without a genesis, GoQuorum’s steps cover Raft too, and compare the nodes in either case', () => {
  expect(listNetworkSteps('quorum').join()).toMatch(
    /With IBFT.*check --wait.*With Raft.*check --wait.*With IBFT.*with --mine/,
  );
});

test.each(['geth', 'besu'] as const)(
  'under proof of stake, every %s node has the saved blocks before a beacon node starts',
  (client) => {
    const steps = listNetworkSteps(client, { terminalTotalDifficulty: 0 }).join('\n');

    expect(steps).toMatch(/without a consensus client.*import .*saved\.rlp.*check --wait.*Start the beacon nodes/s);
    expect(steps).not.toMatch(/--mine|miner\.start|validators together/);
  },
);

test.each([undefined, { clique: {}, terminalTotalDifficulty: 500 }])(
  'geth’s steps cover both cases if the rules %j leave the consensus open',
  (config) => {
    expect(listNetworkSteps('geth', config).join()).toMatch(
      /Without proof of stake.*with --mine.*With proof of stake, instead.*Start the beacon nodes/,
    );
  },
);
