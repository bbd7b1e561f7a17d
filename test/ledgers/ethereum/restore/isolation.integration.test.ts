import { globSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildToyChain } from '#test/support/chain/toy-chain.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { buildBranch } from '#test/support/chain/toy-network.ts';
import { runCli } from '#test/support/cli/cli.ts';
import '#test/support/no-pauses.ts';
import { describeFolders } from '#test/support/restore/decoy.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

const keys = generateKeys();
const chain = await buildToyChain(buildBranch(6, 1));
const ALL_BLOCKS = Buffer.concat(chain.blocks);
const REFUSES_A_BLOCK = { TOY_REFUSES: Buffer.from(chain.blocks[3] ?? []).toString('hex') };
const ENV = { PATH: process.env['PATH'] ?? '', TOY_HEAD: '{"number":"0xffff"}', TOY_USES_PATHS: '1' };

let cwd: string;
const at = (path: string): string => join(cwd, path);
const cli = (args: readonly string[], env = {}) => runCli([...args, '--json'], { cwd, env: { ...ENV, ...env } });
const listStates = (): string[] => globSync(at('vault/**/states/chain/*.tar.*'));

async function configure(restore: object, rpc = 'http://127.0.0.1:1'): Promise<void> {
  const addresses = { monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] };
  const nodes = [{ name: 'chain', protocol: 'ethereum', client: 'geth', enabled: true, ...addresses, restore }];
  const config = { network: 'acme', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  await writeFile(at('ledgerhold.yaml'), JSON.stringify({ ...config, nodes }));
}

const useArgs = (...args: string[]): Promise<void> =>
  configure({ genesis: 'genesis.json', binary: './toy-geth', storeState: true, datadir: 'live/data', args });

async function apply(env = {}) {
  await rm(at('plan.json'), { force: true });
  await cli(['restore', 'plan', '--out', 'plan.json']);
  return cli(['restore', 'apply', 'plan.json', '--to', 'data'], env);
}

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-isolation-'));
  await installToyClient(cwd);
  await writeFile(at('key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(at('genesis.json'), '{"config":{"qbft":{"blockperiodseconds":1}}}');
  for (const folder of ['live/ancient', 'live/data']) await mkdir(at(folder), { recursive: true });
  await writeFile(at('live/ancient/blocks'), 'the only copy');

  await using node = await startFakeEthereumNode({ blocks: chain.blocks });
  await configure({}, node.url);
  expect(await cli(['backup'])).toMatchObject({ exit: 0 });
});
afterEach(() => rm(cwd, { recursive: true }));

describe('a restore test', () => {
  test('leaves the folders of a live node unchanged, and a restore from its state fills a separate folder', async () => {
    const toml = `[Eth]\nDatabaseFreezer = "${at('live/ancient')}"\n[Eth.TxPool]\nJournal = "${at('live/pool.log')}"\n`;
    await writeFile(at('live/geth.toml'), toml);
    await useArgs(
      '-datadir.ancient',
      at('live/ancient'),
      `--log.file=${at('live/geth.log')}`,
      '--config',
      at('live/geth.toml'),
    );
    const before = await describeFolders(at('live'));

    const tested = await cli(['restore', 'test'], { GETH_DATADIR_ANCIENT: at('live/ancient') });

    expect(tested.json()).toMatchObject({ outcome: 'passed' });
    expect(await describeFolders(at('live'))).toEqual(before);
    expect(listStates()).toHaveLength(1);

    // The client would refuse the block, so it can only have come from the state.
    await useArgs(`--datadir.ancient=${at('new-disk')}`);
    expect(await apply(REFUSES_A_BLOCK)).toMatchObject({ exit: 0 });
    expect(await readFile(at('new-disk/blocks'))).toEqual(ALL_BLOCKS);
    expect(await readdir(at('new-disk'))).toEqual(['blocks']);
    expect(await readdir(at('data/geth/chaindata'))).toEqual([]);
  });

  test('names an unknown option, stores no state, and does not blame the backup for a refused block', async () => {
    await useArgs('--cache=64', `--future.journal=${at('live/future.log')}`);
    const before = await describeFolders(at('live'));

    const passed = await cli(['restore', 'test']);
    expect(passed.json()).toMatchObject({ outcome: 'passed' });
    expect(passed.stdout).toContain('not known to be harmless: --future.journal"');
    expect(listStates()).toEqual([]);
    expect(await describeFolders(at('live'))).toEqual(before);
    expect((await cli(['status'])).stdout).toMatch(/store no state, because .*--future\.journal/);

    expect((await cli(['restore', 'test'], REFUSES_A_BLOCK)).json()).toMatchObject({ outcome: 'unknown' });
    await useArgs('--cache=64');
    expect((await cli(['restore', 'test'], REFUSES_A_BLOCK)).json()).toMatchObject({ outcome: 'failed' });
  });

  test('does not pass without the config file that a real restore would need', async () => {
    await useArgs(`--config=${at('gone.toml')}`);

    const { json, stdout } = await cli(['restore', 'test']);

    expect(json()).toMatchObject({ outcome: 'unknown' });
    expect(stdout).toContain('gone.toml cannot be read');
  });
});

describe('a real restore', () => {
  test('refuses a separate folder that has another database’s old blocks', async () => {
    await useArgs('--datadir.ancient', at('live/ancient'));
    const before = await describeFolders(at('live'));

    expect((await apply()).json()).toMatchObject({ error: { name: 'AncientFolderNotEmpty' } });
    expect(await describeFolders(at('live'))).toEqual(before);
  });

  test('keeps unknown options, and passes on the folder of the config file', async () => {
    await writeFile(at('geth.toml'), `[Eth]\nDatabaseFreezer = "${at('new-disk')}"\n`);
    await useArgs('--future.option', `--config=${at('geth.toml')}`);

    expect(await apply({ TOY_COMMANDS: at('commands') })).toMatchObject({ exit: 0 });

    for (const command of (await readFile(at('commands'), 'utf8')).trim().split('\n'))
      expect(command).toContain(`--future.option --config=${at('geth.toml')} --datadir.ancient=${at('new-disk')} `);
    expect(await readFile(at('new-disk/blocks'))).toEqual(ALL_BLOCKS);
  });

  test('leaves out the options of a running node, as the test does', async () => {
    await writeFile(at('geth.toml'), `[Eth.TxPool]\nJournal = "${at('gone/pool.log')}"\n`);
    await useArgs(`--log.file=${at('gone/geth.log')}`, `--config=${at('geth.toml')}`);

    expect(await apply({ GETH_TXPOOL_JOURNAL: at('gone/pool.log') })).toMatchObject({ exit: 0 });
  });

  test('starts again with an empty separate folder after an attempt that left no block', async () => {
    await useArgs(`--datadir.ancient=${at('new-disk')}`);
    expect(await apply(REFUSES_A_BLOCK)).toMatchObject({ exit: 1 });
    await writeFile(at('new-disk/blocks'), 'half of a block');

    expect(await apply({ TOY_HEAD: '{"number":"0xffff"}' })).toMatchObject({ exit: 0 });
    expect(await readFile(at('new-disk/blocks'))).toEqual(ALL_BLOCKS);
  });
});
