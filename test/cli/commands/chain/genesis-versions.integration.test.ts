import { appendFileSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RLP } from '@ethereumjs/rlp';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { GenesisUse } from '#core/chain/genesis-use.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { FIELD } from '#protocols/ethereum/blocks/layout.ts';
import type { EthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { type NetworkCli, openNetworkCli } from '#test/support/chain/network-cli.ts';
import { buildRuleChain, type Config, type History, START } from '#test/support/chain/rule-chain.ts';
import { readStoredGenesis } from '#vault/chain/genesis.ts';
import '#test/support/no-pauses.ts';

const TOY_BESU = join(import.meta.dirname, '../../../fakes/chain/toy-besu.ts');
const COPY = ['--vault', 'member/ledgerhold/acme/bank-a'];
const STEADY: History = { gaps: Array.from({ length: 11 }, () => 1) };
const NODES = 'the nodes’ genesis';
const FIRST_VERSION = expect.stringMatching(/^version 1 of the genesis/);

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
const readJson = (file: string) => JSON.parse(readFileSync(at(file), 'utf8'));

async function start(config: Config, history = STEADY): Promise<void> {
  const { genesis, blocks } = buildRuleChain({ qbft: { blockperiodseconds: 1 }, ...config }, history);
  const node = { blocks, dialect: 'geth' } as const;
  const restore = 'restore: { genesis: ./genesis.json, binary: ./besu, storeState: true, keyKeptElsewhere: true }';
  nodes = await network.start([node, node], `${restore}\nmembers: [{ id: bank-a, folder: ./member }]`);
  writeFileSync(at('ledgerhold.yaml'), readFileSync(at('ledgerhold.yaml'), 'utf8').replace('geth', 'besu'));
  writeFileSync(at('genesis.json'), JSON.stringify(genesis));

  const fields = blocks.map((block) => (RLP.decode(block)[0] as Uint8Array[]).map((field) => toHex(field)));
  const headers = fields.map((own, number) => {
    return { number, hash: fields[number + 1]?.[FIELD.parentHash], stateRoot: own[FIELD.stateRoot] };
  });
  writeFileSync(at('headers'), JSON.stringify(headers));
  writeFileSync(at('besu'), `#!/bin/sh\nexec '${process.execPath}' '${TOY_BESU}' '${at('headers')}' "$@"\n`, {
    mode: 0o755,
  });
}

async function backUpTo(head: number, changes: Config = {}): Promise<string> {
  const genesis = readJson('genesis.json');
  writeFileSync(at('genesis.json'), JSON.stringify({ ...genesis, config: { ...genesis.config, ...changes } }));
  for (const node of nodes) node.setHead(head);

  const { exit, stderr } = await run('backup');
  expect(exit).toBe(0);
  return stderr;
}

/** The member joins after all backups. */
async function deliverAndPlan(): Promise<void> {
  mkdirSync(at('member'));
  await run('members', 'add', 'bank-a', '--deliver');
  expect(await run('deliver')).toMatchObject({ exit: 0 });

  for (const node of nodes) await node[Symbol.asyncDispose]();
  expect(await run('restore', 'plan', ...COPY, '--out', 'plan.json')).toMatchObject({ exit: 0 });
}

const apply = () => run('restore', 'apply', 'plan.json', '--to', 'restored', ...COPY);

async function listProblems(): Promise<string[]> {
  const { findings } = (await run('status')).json['assessment'] as Assessment;
  return findings.flatMap(({ problem }) => (/GENESIS|RESTORABLE|DAMAGED/.test(problem) ? problem : []));
}

test('a member who joins late restores with each signed version, and with no other', async () => {
  await start({ refuses: [6] });
  await backUpTo(4);
  await backUpTo(8, { refuses: [3] });
  await deliverAndPlan();

  const [signature = ''] = globSync(at('member/**/genesis/00000001_*.sig'));
  const signed = readFileSync(signature);
  rmSync(signature);
  expect(await apply()).toMatchObject({ exit: 1, json: { error: { name: 'ImportRefused' } } });

  writeFileSync(signature, signed);
  const { exit, json } = await apply();
  expect([exit, json['genesisDoubt']]).toEqual([0, undefined]);
  expect(json['genesisUse']).toEqual([
    { first: 1, last: 2, genesis: NODES },
    { first: 3, last: 5, genesis: FIRST_VERSION },
    { first: 6, last: 8, genesis: NODES },
  ]);
});

const remove = (pattern: string) => globSync(at(pattern)).forEach((file) => rmSync(file));

async function readVerdicts(...access: string[]) {
  const verified = await run('verify', '--all', ...access);
  const isLossNamed = JSON.stringify(verified.json).includes('GENESIS_LOST');
  return { verify: verified.exit, isLossNamed, status: (await run('status', '--check', ...access)).exit };
}
const WHOLE = { verify: 0, isLossNamed: false, status: 0 };
const LOST = { verify: 1, isLossNamed: true, status: 1 };

test('a lost earlier version fails `verify` and `status`, also after more backups, until it is put back', async () => {
  await start({ refuses: [6] });
  await backUpTo(4);
  await backUpTo(8, { refuses: [3] });
  const files = globSync(at('vault/**/genesis/00000001_*')).map((file) => [file, readFileSync(file)] as const);

  remove('vault/**/genesis/00000001_*');
  expect(await readVerdicts()).toEqual(LOST);
  await backUpTo(9);
  expect(await readVerdicts()).toEqual(LOST);

  // The member gets the version as soon as the vault has it again.
  mkdirSync(at('member'));
  await run('members', 'add', 'bank-a', '--deliver');
  await run('deliver');
  expect(await readVerdicts(...COPY)).toEqual(LOST);
  for (const [file, bytes] of files) writeFileSync(file, bytes);
  await run('deliver');
  expect([await readVerdicts(), await readVerdicts(...COPY)]).toEqual([WHOLE, WHOLE]);
});

test('no earlier version stands in for a lost newest one, which the next backup stores again', async () => {
  await start({});
  await backUpTo(4);
  await backUpTo(8, { berlinBlock: 900 });

  remove('vault/**/genesis/00000002_*');
  expect(await readVerdicts()).toEqual(LOST);
  expect(await readStoredGenesis(createFolderVault(at('vault')), 'consortium', 'any-signer')).toBeUndefined();

  await backUpTo(9);
  expect(await readVerdicts()).toEqual(WHOLE);
});

test('a member that has lost a version gets it again, and a vault gets the versions back from a member', async () => {
  await start({ refuses: [6] });
  await backUpTo(4);
  await backUpTo(8, { refuses: [3] });
  await deliverWithCheckpoint();

  remove('member/**/genesis/00000001_*');
  expect(await readVerdicts(...COPY)).toEqual(LOST);
  expect(await run('verify', '--all', ...COPY, '--checkpoint', 'checkpoint.json')).toMatchObject({ exit: 1 });
  await run('members', 'add', 'bank-a', '--again', '--deliver');
  await run('deliver');
  expect(await readVerdicts(...COPY)).toEqual(WHOLE);

  remove('vault/chain/consortium/{genesis,manifests}/00000002*');
  expect(await run('catch-up')).toMatchObject({ exit: 0 });
  expect(globSync(at('vault/**/genesis/00000002_*'))).toHaveLength(2);
});

test('a damaged comparison with the headers is no good result, and the next backup replaces it', async () => {
  await start({});
  await backUpTo(4);

  const [check = ''] = globSync(at('vault/**/genesis/checks/*.json'));
  rmSync(check);
  writeFileSync(check, '{');
  expect(await run('status', '--check')).toMatchObject({ exit: 3 });

  await backUpTo(5);
  expect(await run('status', '--check')).toMatchObject({ exit: 0 });
});

test.each([1, 3])('an interrupted import still says which version block %d needed', async (first) => {
  await start({ refuses: [6] });
  await backUpTo(4);
  await backUpTo(8, { refuses: [first] });
  await deliverAndPlan();

  writeFileSync(at('headers.crash'), '5');
  expect(await apply()).toMatchObject({ json: { error: { name: 'ClientFailed' } } });

  const uses = (await apply()).json['genesisUse'] as GenesisUse[];
  expect(uses.slice(-2)).toEqual([
    { first, last: 5, genesis: FIRST_VERSION },
    { first: 6, last: 8, genesis: NODES },
  ]);
});

test.each([4, 7])('a client that is killed after block %d has refused no block', async (block) => {
  await start({ refuses: [6] });
  await backUpTo(4);
  await backUpTo(8, { refuses: [3] });
  await deliverAndPlan();

  writeFileSync(at('headers.kill'), String(block));
  const error = { name: 'ClientFailed', message: expect.stringContaining('killed by signal 9') };
  expect(await apply()).toMatchObject({ json: { error } });

  const { json } = await apply();
  expect(json).not.toHaveProperty('genesisDoubt');
  expect((json['genesisUse'] as GenesisUse[]).at(-1)).toEqual({ first: 6, last: 8, genesis: NODES });
});

test('a block that no version accepts ends the import, with each version and its reason', async () => {
  await start({ refuses: [5] });
  await backUpTo(4);
  await backUpTo(8, { refuses: [3, 5] });
  await deliverAndPlan();

  const message = expect.stringMatching(
    /block 5 with any genesis: with version 1 .*number 5.*; with the nodes’ genesis, .*number 5/,
  );
  expect(await apply()).toMatchObject({ exit: 1, json: { error: { name: 'ImportRefused', message } } });
});

test('an earlier version never imports a survivor’s blocks', async () => {
  await start({});
  await backUpTo(4);
  await backUpTo(6, { refuses: [3, 8] });
  for (const node of nodes) node.setHead(9);
  await run('restore', 'plan', '--out', 'plan.json');
  for (const node of nodes) await node[Symbol.asyncDispose]();

  const { json, stderr } = await run(
    'restore',
    'run',
    'plan.json',
    '--datadir',
    'restored',
    '--fenced',
    '--done',
    'find-survivors',
    '--done',
    'stop-node',
  );
  expect(`${JSON.stringify(json)}${stderr}`).toMatch(/block 8 with any genesis: with the nodes’ genesis/);
  expect(readFileSync(at('restored/database/head'), 'utf8')).toBe('7');
});

test('changed rules are reported until a test from block 0 has passed, which the schedule runs', async () => {
  await start({ refuses: [6] });
  appendFileSync(at('ledgerhold.yaml'), 'restoreTests: { every: 7 days }\n');
  await backUpTo(4);
  await run('restore', 'test');
  await backUpTo(8, { refuses: [3] });

  expect(await run('restore', 'test')).toMatchObject({ exit: 0, stderr: expect.stringContaining('--from-block-0') });
  expect(await listProblems()).toEqual(['GENESIS_CHANGE_UNTESTED']);

  minutes += 40 * 24 * 60;
  expect((await run('serve', '--once')).stderr).toMatch(/the restore test of \S+ passed/);
  expect(await listProblems()).toEqual([]);
  expect(globSync(at('vault/states/**/*.json'))).toHaveLength(1);

  await run('restore', 'test');
  expect(await listProblems()).toEqual([]);
});

test('a test has no result while the genesis refuses the newest block', async () => {
  await start({});
  await backUpTo(4);
  await backUpTo(6, { refuses: [6] });

  expect(await run('restore', 'test', '--from-block-0')).toMatchObject({ exit: 3 });
  expect(await listProblems()).toEqual(['GENESIS_CHANGE_UNTESTED']);
});

test('a test has no result if later blocks need the earlier version, whatever the newest one needs', async () => {
  await start({});
  await backUpTo(4);
  await backUpTo(5, { refuses: [3, 7] });
  await backUpTo(9);

  const { exit, json } = await run('restore', 'test', '--from-block-0');
  expect([exit, JSON.stringify(json)]).toEqual([3, expect.stringContaining('does not import block 7')]);
  expect(await listProblems()).toEqual(['GENESIS_CHANGE_UNTESTED']);
});

test('a test passes once the nodes have adopted a genesis that was configured before', async () => {
  await start({ refuses: [8] });
  await backUpTo(4);
  await backUpTo(5, { refuses: [3, 7] });
  await backUpTo(9);

  expect(await run('restore', 'test', '--from-block-0')).toMatchObject({ exit: 0 });
});

test('a reward that was written into the genesis asks for a test, and pages nobody', async () => {
  await start({}, { ...STEADY, rewardFrom: 6 });
  await backUpTo(4);
  await backUpTo(8, { qbft: { blockperiodseconds: 1, blockreward: '5' } });

  expect(await listProblems()).toEqual(['GENESIS_CHANGE_UNTESTED']);
});

test('after boot nodes and future forks, nothing is reported, and no stored block is read again', async () => {
  await start({});
  await backUpTo(4);
  await deliverWithCheckpoint();

  const [file = ''] = globSync(at('vault/chain/consortium/*.rlp.zst'));
  const bytes = readFileSync(file);
  rmSync(file);
  const transitions = { qbft: [{ block: START + 1000, blockperiodseconds: 5 }] };
  const future = { discovery: { bootnodes: ['enode://a'] }, berlinBlock: 900, shanghaiTime: START + 900, transitions };
  expect(await backUpTo(8, future)).not.toMatch(/not (yet )?checked/);
  writeFileSync(file, bytes);

  expect(await listProblems()).toEqual([]);
  expect(await deliverWithCheckpoint()).not.toContain('checking everything');

  await backUpTo(9, { qbft: { blockperiodseconds: 1, epochlength: 4 } });
  expect(await deliverWithCheckpoint()).toContain('checking everything');
});

/** Resolves to the warnings of the member's check. */
async function deliverWithCheckpoint(): Promise<string> {
  mkdirSync(at('member'), { recursive: true });
  await run('members', 'add', 'bank-a', '--deliver');
  await run('deliver');

  const { exit, stderr } = await run('verify', '--all', ...COPY, '--checkpoint', 'checkpoint.json');
  expect(exit).toBe(0);
  return stderr;
}
