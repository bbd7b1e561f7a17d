import { createPublicKey, randomBytes } from 'node:crypto';
import { appendFileSync, createReadStream, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createGunzip } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import type { EthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { type NetworkCli, openNetworkCli } from '#test/support/chain/network-cli.ts';
import { runCli } from '#test/support/cli/cli.ts';
import '#test/support/no-pauses.ts';

const RECORDINGS = join(import.meta.dirname, '../../../fixtures/besu');
const WITH_GENESIS = 'restore: { genesis: ./genesis.json }';
const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'));
const outdated = readJson(join(RECORDINGS, 'validators-replaced/genesis-before.json'));
const current = readJson(join(RECORDINGS, 'validators-replaced/genesis.json'));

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
const listStored = (pattern: string) => globSync(at(`vault/chain/consortium/${pattern}`)).toSorted();
const writeGenesis = (genesis: object) => writeFileSync(at('genesis.json'), JSON.stringify(genesis));

async function start(recording: string, genesis: object, settings = WITH_GENESIS): Promise<void> {
  const file = createReadStream(join(RECORDINGS, recording, 'blocks.rlp.gz')).pipe(createGunzip());
  const node = {
    blocks: await Array.fromAsync(splitBlocks(file), (block) => Uint8Array.from(block)),
    dialect: 'geth',
  } as const;
  nodes = await network.start([node, node], settings);
  writeFileSync(at('ledgerhold.yaml'), readFileSync(at('ledgerhold.yaml'), 'utf8').replace('geth', 'besu'));
  writeGenesis(genesis);
}

function backUpTo(head: number) {
  for (const node of nodes) node.setHead(head);
  return run('backup');
}

function changeFile(file: string, from: string | RegExp, to: string): void {
  const text = readFileSync(file, 'utf8').replace(from, to);
  rmSync(file);
  writeFileSync(file, text);
}

const OK = { exit: 0 };
const FOUND = { exit: 0, stderr: expect.stringContaining('the genesis does not explain block') };
const readRestorable = async () => /"restorable":"(\w+)"/.exec(JSON.stringify((await run('status')).json))?.[1];

describe('validators that neither a vote nor the genesis explains', () => {
  test.each([
    ['without reading an older file', '*.rlp*'],
    ['also if the vault has no record of the validators', 'validators/*'],
  ])('are found at the start of a backup, %s', async (_, removed) => {
    await start('validators-replaced', outdated);
    expect(await backUpTo(4)).toMatchObject(OK);
    for (const file of listStored(removed)) rmSync(file);
    expect(await backUpTo(8)).toMatchObject(FOUND);
  });

  test('are found at the start of a file, until the genesis has their transition', async () => {
    await start('validators-replaced', outdated, `${WITH_GENESIS}\n    blocksPerFile: 5`);
    expect(await backUpTo(8)).toMatchObject(FOUND);
    expect([listStored('*.rlp*').length, await readRestorable()]).toEqual([2, 'no']);
    expect(await backUpTo(8)).toMatchObject(FOUND);
    writeGenesis(current);
    expect(await backUpTo(8)).toMatchObject(OK);
    expect(await readRestorable()).toBe('yes');
  });

  test('make the chain not restorable once `verify` finds them, until its seals pass', async () => {
    await start('validators-replaced', outdated, '');
    await backUpTo(8);
    const verify = async (...args: string[]) => {
      const { exit } = await run('verify', '--all', ...args);
      return [exit, await readRestorable()];
    };
    expect(await verify('--genesis', join(RECORDINGS, 'qbft/genesis.json'))).toEqual([1, 'yes']);
    expect(await verify('--genesis', 'genesis.json')).toEqual([1, 'no']);
    // This reads every byte, but no seal.
    expect(await verify()).toEqual([0, 'no']);
    writeGenesis(current);
    expect(await verify('--genesis', 'genesis.json')).toEqual([0, 'yes']);
  });
});

test('votes count across files and backups, also after the record of the validators was damaged', async () => {
  await start('qbft', readJson(join(RECORDINGS, 'qbft/genesis.json')));
  expect(await backUpTo(138)).toMatchObject(OK);
  for (const file of listStored('validators/*')) changeFile(file, '"validators":["0x', '$&0');
  appendFileSync(at('ledgerhold.yaml'), '    blocksPerFile: 1\n');
  for (const head of [142, 147, 152]) expect(await backUpTo(head)).toMatchObject(OK);
  expect(await readRestorable()).toBe('yes');
});

test('a move from IBFT 2.0 to QBFT is followed across backups, and is found if the genesis lacks it', async () => {
  const genesis = readJson(join(RECORDINGS, 'ibft2-to-qbft/genesis.json'));
  await start('ibft2-to-qbft', genesis);
  for (const head of [12, 30, 33]) expect(await backUpTo(head)).toMatchObject(OK);
  expect(await readRestorable()).toBe('yes');
  expect(JSON.stringify((await run('doctor')).json)).toContain('gives the chain’s block 0');
  writeGenesis({ ...genesis, config: { ...genesis.config, qbft: undefined } });
  expect(await backUpTo(34)).toMatchObject(FOUND);
});

test('a hard fork that the genesis lacks is found by a backup and by `verify`, and its blocks are saved', async () => {
  await start('london-later', readJson(join(RECORDINGS, 'london-later/genesis-before.json')));
  await backUpTo(9);
  expect(await readRestorable()).toBe('yes');
  const found = { exit: 0, json: { head: { number: 11 } }, stderr: expect.stringMatching(/block 10: .* London/) };
  expect(await backUpTo(11)).toMatchObject(found);
  expect([await readRestorable(), (await run('verify', '--all')).exit]).toEqual(['no', 1]);
  writeGenesis(readJson(join(RECORDINGS, 'london-later/genesis.json')));
  await backUpTo(11);
  expect([await readRestorable(), (await run('verify', '--all')).exit]).toEqual(['yes', 0]);
});

test.each([
  ['curve', {}],
  ['consensus', { ecCurve: undefined, qbft: undefined, otherbft: {} }],
])('seals of an unknown %s are reported as not checked, and the chain is backed up', async (_, changes) => {
  const genesis = readJson(join(RECORDINGS, 'secp256r1/genesis.json'));
  await start('secp256r1', { ...genesis, config: { ...genesis.config, ...changes } });
  expect(await backUpTo(4)).toMatchObject(OK);
  const { exit, json } = await run('verify', '--all');
  expect([exit, JSON.stringify(json)]).toEqual([0, expect.stringContaining('SEALS_NOT_CHECKED')]);
  const files = await run('chain', 'verify', '--genesis', 'genesis.json', ...listStored('*.rlp*'));
  expect(files).toMatchObject({ exit: 0, json: { uncheckedSeals: 4 } });
});

test('a history that was never checked is checked from block 0 on, over several backups if it takes long', async () => {
  await start('validators-replaced', outdated, 'blocksPerFile: 3');
  await backUpTo(8);
  appendFileSync(at('ledgerhold.yaml'), `    ${WITH_GENESIS}\n`);
  // Each checked file takes six minutes.
  const now = () => new Date(Date.parse('2026-11-02') + listStored('validators/*').length * 360_000);
  const backUp = () => runCli(['backup'], { cwd: network.cwd, now });
  expect(await backUp()).toMatchObject({ exit: 0, stderr: expect.stringContaining('from 3 on are not yet checked') });
  expect(await backUp()).toMatchObject(FOUND);
});

describe('the stored genesis', () => {
  test('reaches the second vault and members without private keys, and a restore from each uses the newest', async () => {
    const privateKey = randomBytes(32).toString('hex');
    const accounts = Object.entries<object>(current.alloc).map(([address, each]) => [address, { ...each, privateKey }]);
    expect(accounts).not.toEqual([]);
    await start('validators-replaced', outdated);
    mkdirSync(at('member'));
    appendFileSync(
      at('ledgerhold.yaml'),
      'secondVault: { folder: ./second }\nmembers: [{ id: bank-a, folder: ./member }]\n',
    );
    expect(await run('members', 'add', 'bank-a', '--deliver')).toMatchObject(OK);
    for (const head of [2, 4, 8]) {
      if (head === 8) writeGenesis({ ...current, alloc: Object.fromEntries(accounts) });
      expect(await backUpTo(head)).toMatchObject(OK);
      expect(await run('deliver')).toMatchObject(OK);
    }
    expect(listStored('genesis/*.json').map((file) => JSON.parse(readJson(file).text))).toEqual([outdated, current]);
    expect(await run('serve', '--once')).toMatchObject(OK);
    const own = await run('verify', '--all');
    expect([own.exit, JSON.stringify(own.json)]).toEqual([0, expect.not.stringContaining('"OBJECT_')]);

    writeFileSync(
      at('public.pem'),
      createPublicKey(readFileSync(at('signing-key.pem'))).export({ type: 'spki', format: 'pem' }),
    );
    for (const file of ['genesis.json', 'ledgerhold.yaml']) rmSync(at(file));
    for (const [n, vault] of ['vault', 'second', 'member/ledgerhold/acme/bank-a'].entries()) {
      const access = ['--vault', vault, '--public-key', 'public.pem'];
      const { exit, json } = await run('verify', '--all', ...access);
      expect([exit, JSON.stringify(json)]).toEqual([0, expect.stringContaining('"BLOCKS_COMMITTED"')]);
      expect(await run('restore', 'plan', '--out', `${n}.json`, ...access)).toMatchObject(OK);
      expect(readJson(readJson(at(`${n}.json`)).genesis)).toEqual(current);
    }
  });

  test('stands in for a lost file in `doctor`, a backup and a restore test', async () => {
    await start('validators-replaced', outdated);
    await backUpTo(4);
    rmSync(at('genesis.json'));
    expect(JSON.stringify((await run('doctor')).json)).toContain('the genesis in the vault gives');
    expect(await backUpTo(8)).toMatchObject(FOUND);
    const client = `#!/bin/sh\nfor a; do case $a in --genesis-file=*) /bin/cp "\${a#*=}" '${at('given.json')}'; exit 1;; esac; done\n`;
    writeFileSync(at('client'), client, { mode: 0o755 });
    await run('restore', 'test', '--binary', './client');
    expect(readJson(at('given.json'))).toEqual(outdated);
  });

  test('is reported and not used if it has changed, and is stored again by the next backup', async () => {
    await start('validators-replaced', current);
    await backUpTo(4);
    for (const file of listStored('genesis/*.json')) changeFile(file, 'chainId', 'chainID');
    expect(await run('verify', '--all')).toMatchObject({ exit: 1 });
    rmSync(at('genesis.json'));
    expect(await run('restore', 'plan')).toMatchObject({ exit: 2 });
    expect(await run('restore', 'test', '--binary', process.execPath)).toMatchObject({ exit: 2 });
    expect(globSync(at('vault/drills/*'))).toEqual([]);
    writeGenesis(current);
    await backUpTo(8);
    rmSync(at('genesis.json'));
    expect(await run('restore', 'plan')).toMatchObject(OK);
  });
});
