import { appendFileSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { EthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { type NetworkCli, openNetworkCli } from '#test/support/chain/network-cli.ts';
import { RAISED, SHANGHAI, withQbft } from '#test/support/chain/rule-cases.ts';
import { buildRuleChain, type Config, type History, START } from '#test/support/chain/rule-chain.ts';
import '#test/support/no-pauses.ts';

let network: NetworkCli;
let nodes: readonly EthereumNode[];
let minutes: number;
beforeEach(async () => {
  network = await openNetworkCli();
  minutes = 0;
});
afterEach(async () => network[Symbol.asyncDispose]());

const at = (path: string) => join(network.cwd, path);
const run = (...args: string[]) => network.run(++minutes / 60, ...args);
const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'));
const listStored = (pattern: string) => globSync(at(`vault/chain/consortium/${pattern}`)).toSorted();

async function start(config: Config, history: History, settings = ''): Promise<void> {
  const { genesis, blocks } = buildRuleChain(config, history);
  const node = { blocks, dialect: 'geth' } as const;
  nodes = await network.start([node, node], `restore: { genesis: ./genesis.json }\n${settings}`);
  writeFileSync(at('ledgerhold.yaml'), readFileSync(at('ledgerhold.yaml'), 'utf8').replace('geth', 'besu'));
  writeFileSync(at('genesis.json'), JSON.stringify(genesis));
}

function changeConfig(changes: Config): void {
  const genesis = readJson(at('genesis.json'));
  writeFileSync(at('genesis.json'), JSON.stringify({ ...genesis, config: { ...genesis.config, ...changes } }));
}

function backUpTo(head: number) {
  for (const node of nodes) node.setHead(head);
  return run('backup');
}

/** The answer of `status`, and its findings about the restore point. */
async function readStatus(): Promise<object> {
  const { assessment } = (await run('status')).json as {
    assessment: { recovery: { restorable: string }[]; findings: { problem?: string; alarm?: string }[] };
  };
  const findings = assessment.findings.filter(({ problem = '' }) => /GENESIS|RESTORABLE|DAMAGED/.test(problem));
  return {
    restorable: assessment.recovery[0]?.restorable,
    problems: findings.map(({ problem, alarm }) => (alarm === undefined ? problem : `${problem} ${alarm}`)),
  };
}

const HEALTHY = { restorable: 'yes', problems: [] };
const CHANGED = { restorable: 'yes', problems: ['GENESIS_CHANGE_UNTESTED'] };
const MISREAD = withQbft(SHANGHAI, { block: 18, blockperiodseconds: 3 });
const MOVED = [{ block: START + 5, blockperiodseconds: 3 }];

test('a transition that Besu reads as a time is reported, and both vaults plan with a corrected genesis', async () => {
  await start(MISREAD, RAISED, 'secondVault: { folder: ./second }\nmembers: [{ id: bank-a, folder: ./member }]');
  mkdirSync(at('member'));
  await run('members', 'add', 'bank-a', '--deliver');
  const original = readJson(at('genesis.json'));

  expect(await backUpTo(8)).toMatchObject({ exit: 0, stderr: expect.stringContaining('refuse to import block 1') });
  expect(await readStatus()).toEqual({ restorable: 'yes', problems: ['GENESIS_NEEDS_CORRECTION'] });
  expect(await run('deliver')).toMatchObject({ exit: 0 });
  expect(await run('serve', '--once')).toMatchObject({ exit: 0 });
  const verified = await run('verify', '--all');
  expect([verified.exit, JSON.stringify(verified.json)]).toEqual([0, expect.not.stringContaining('"OBJECT_')]);
  expect(globSync(at('second/chain/consortium/genesis/checks/*.json'))).toHaveLength(1);

  for (const [n, vault] of ['vault', 'second'].entries()) {
    expect(await run('restore', 'plan', '--vault', vault, '--out', `${n}.json`)).toMatchObject({ exit: 0 });
    const { correctedGenesis, hazards, steps } = readJson(at(`${n}.json`));
    expect(readJson(correctedGenesis.file).config.transitions.qbft).toEqual(MOVED);
    expect(hazards).toContainEqual(expect.stringContaining(`Run the nodes with`));
    expect(JSON.stringify(steps)).toContain(`--genesis-file=${correctedGenesis.file}`);
  }

  // A member's restore reads the headers only after a refusal.
  await run('restore', 'plan', '--vault', 'member/ledgerhold/acme/bank-a', '--out', 'member.json');
  expect(readJson(at('member.json')).hazards).toContainEqual(expect.stringContaining('is not checked against'));
  expect(listStored('genesis/*.json').map((file) => JSON.parse(readJson(file).text))).toEqual([original]);

  writeFileSync(at('genesis.json'), readFileSync(at('0-genesis.json')));
  await backUpTo(8);
  expect(await readStatus()).toEqual(CHANGED);
});

test('a restore test gives the client the corrected genesis', async () => {
  await start(MISREAD, RAISED);
  await backUpTo(8);
  const client = `#!/bin/sh\nfor a; do case $a in --genesis-file=*) /bin/cp "\${a#*=}" '${at('given.json')}'; exit 1;; esac; done\n`;
  writeFileSync(at('client'), client, { mode: 0o755 });

  await run('restore', 'test', '--binary', './client');
  expect(readJson(at('given.json')).config.transitions.qbft).toEqual(MOVED);
});

test('a genesis without a correction makes the chain not restorable, while its blocks stay verified', async () => {
  await start(withQbft(SHANGHAI), { ...RAISED, rewardFrom: 5 }, 'members: [{ id: bank-a, folder: ./member }]');
  mkdirSync(at('member'));
  await run('members', 'add', 'bank-a', '--deliver');
  await backUpTo(4);
  expect(await readStatus()).toEqual(HEALTHY);

  expect(await backUpTo(8)).toMatchObject({ exit: 0, stderr: expect.stringContaining('that block paid a reward') });
  expect(await readStatus()).toEqual({ restorable: 'no', problems: ['NOT_RESTORABLE RPO_EXCEEDED'] });
  expect([(await run('verify', '--all')).exit, (await run('deliver')).exit]).toEqual([0, 0]);
  expect(globSync(at('member/**/*.rlp.zst'))).toHaveLength(2);

  changeConfig({ transitions: { qbft: [{ block: START + 5, blockreward: '5' }] } });
  await backUpTo(8);
  expect(await readStatus()).toEqual(CHANGED);
});

test('an unknown transition is not checked, and raises no alarm', async () => {
  await start(withQbft(SHANGHAI, { block: START + 5, slotseconds: 3 }), RAISED);
  await backUpTo(8);
  expect(await readStatus()).toEqual({ restorable: 'yes', problems: ['GENESIS_NOT_CHECKED'] });
});

test('a history of an earlier release is checked once, and later backups read only new blocks', async () => {
  await start(withQbft(SHANGHAI, ...MOVED), RAISED);
  appendFileSync(at('ledgerhold.yaml'), '    blocksPerFile: 2\n');
  await backUpTo(3);
  const findings = listStored('validators/*').filter((file) => readJson(file).findings !== undefined);
  for (const file of [...findings, ...listStored('genesis/checks/*')]) rmSync(file);
  expect(await readStatus()).toEqual(HEALTHY);

  await backUpTo(5);
  expect(await readStatus()).toEqual(HEALTHY);
  for (const file of listStored('*.rlp*')) rmSync(file);
  await backUpTo(8);
  expect(listStored('genesis/checks/*.json').map((file) => readJson(file).verdict.outcome)).toEqual(['fits']);
});
