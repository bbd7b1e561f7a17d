import { execFileSync } from 'node:child_process';
import { existsSync, globSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createTestKey } from '#features/restore/drill/keyless-test.ts';
import { runDrill } from '#features/restore/drill/run-drill.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { withDatadirLock } from '#ledgers/ethereum/restore/datadir-lock.ts';
import { drillChain } from '#ledgers/ethereum/restore/drill.ts';
import { explainLackOfRoom } from '#ledgers/ethereum/restore/room.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { createFolderJanitor, createFolderVault } from '#local/folder/folder-vault.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { loadTestContext } from '#test/support/context.ts';
import { getCanonicalRecords, readHistory } from '#vault/chain/history.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import '#test/support/no-pauses.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

type Environment = Readonly<Record<string, string>>;

const keys = generateKeys();
let cwd: string;
let chain: ToyChain;
let settings: { client: string; restore: object; top: object };
let slots = 0;

const at = (path: string) => join(cwd, path);
const toHex = (block: number) => Buffer.from(chain.blocks[block] ?? []).toString('hex');
/** The toy client then always shows the last block that it has. */
const ENV = { PATH: process.env['PATH'] ?? '', TOY_HEAD: '{"number":"0xffff"}' };
const cli = (args: readonly string[], env?: Environment) =>
  runCli([...args, '--json'], { cwd, env: { ...ENV, ...env } });

async function configure(changes: Partial<typeof settings>, rpc = 'http://127.0.0.1:1'): Promise<void> {
  settings = { ...settings, ...changes };
  const restore = { genesis: 'genesis.json', binary: './toy-geth', ...settings.restore };
  const addresses = { monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] };
  const node = { name: 'chain', protocol: 'ethereum', enabled: true, blocksPerFile: 4, ...addresses };
  const config = { network: 'acme', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  const nodes = [{ ...node, client: settings.client, restore }];
  await writeFile(at('ledgerhold.yaml'), JSON.stringify({ ...config, ...settings.top, nodes }));
}

async function backUp(blocks: Promise<ToyChain>): Promise<void> {
  chain = await blocks;
  await using node = await startFakeEthereumNode({ blocks: chain.blocks });
  // The toy's blocks have no seals that fit the genesis.
  const { restore } = settings;
  await configure({ restore: { ...restore, genesis: undefined } }, node.url);
  expect(await cli(['backup', '--slot', `run-${++slots}`])).toMatchObject({ exit: 0 });
  await configure({ restore }, node.url);
  await writeFile(at('genesis.json'), '{"config":{"qbft":{"blockperiodseconds":1}}}');
}

const grow = (count: number) => backUp(extendChain(chain, chain.blocks.length, buildBranch(count, 1)));

async function apply(more: readonly string[] = [], env?: Environment) {
  await rm(at('plan.json'), { force: true });
  await cli(['restore', 'plan', '--out', 'plan.json']);
  return cli(['restore', 'apply', 'plan.json', '--to', 'data', '--verbose', ...more], env);
}

/** Runs a restore test that must pass. `imported` is its range of blocks. */
async function runTest(more: readonly string[] = [], env?: Environment) {
  const { exit, stdout, stderr } = await cli(['restore', 'test', ...more], env);
  expect({ exit, stdout, stderr }).toMatchObject({ exit: 0 });
  return { imported: /import blocks (\d+ to \d+)/.exec(stdout)?.[1], stderr };
}

const listArchives = (vault = 'vault') => globSync(at(`${vault}/**/states/chain/*.tar.*`)).sort();
const listStoredBlocks = (vault?: string) => listArchives(vault).map((path) => Number(/(\d{12})_/.exec(path)?.[1]));
const expectEachBlockOnce = async () =>
  expect(await readFile(at('data/chain.rlp'))).toEqual(Buffer.concat(chain.blocks));
const passedOver = (imported: string, why: string) => ({ imported, stderr: expect.stringContaining(why) });

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-state-'));
  settings = { client: 'geth', restore: { storeState: true, importBudget: 0 }, top: {} };
  await installToyClient(cwd);
  await writeFile(at('key.pem'), keys.privateKey, { mode: 0o600 });
  await backUp(buildToyChain(buildBranch(10, 1)));
});
afterEach(() => rm(cwd, { recursive: true }));

describe('a restore into a directory that it has made', () => {
  test('goes on in the middle of a file, keeps a key that was copied in, and takes later blocks', async () => {
    expect(await apply([], { TOY_CRASHES: toHex(6) })).toMatchObject({ exit: 4 });
    await writeFile(at('data/geth/nodekey'), 'only copy');
    // For a tail, geth reports a refused block only in its log.
    expect((await apply([], { TOY_REFUSES: toHex(7) })).json()).toMatchObject({ error: { name: 'ImportRefused' } });
    expect(await apply()).toMatchObject({ exit: 0 });
    await grow(3);
    expect(await apply()).toMatchObject({ exit: 0 });
    await expectEachBlockOnce();
    expect(await readFile(at('data/geth/nodekey'), 'utf8')).toBe('only copy');
  });

  test('is refused while another works there, in another format or branch, and after a node has used it', async () => {
    const refused = (why: string) => ({ exit: 5, stdout: expect.stringContaining(why) });
    await apply();
    const before = await readFile(at('data/chain.rlp'));
    await backUp(extendChain(chain, 5, buildBranch(8, 2)));
    await mkdir(at('data/geth/chaindata/new'), { recursive: true });
    expect(await apply()).toMatchObject(refused('was used by a node'));
    await utimes(at('data/geth/chaindata/new'), 1, 1);
    expect(await withDatadirLock(at('data/.ledgerhold-restore'), () => apply())).toMatchObject(refused('DatadirBusy'));
    expect(await apply()).toMatchObject(refused('another branch'));
    await configure({ restore: { args: ['--state.scheme', 'path'] } });
    expect(await apply()).toMatchObject(refused('not of geth --state.scheme=path'));
    expect(await readFile(at('data/chain.rlp'))).toEqual(before);
  });

  test('keeps a database that was copied in, and starts from stored state again after `rm -r data/*`', async () => {
    await runTest();
    for (const folder of ['.ledgerhold-restore', 'geth/chaindata'])
      await mkdir(at(`data/${folder}`), { recursive: true });
    await writeFile(at('data/geth/chaindata/only-copy'), '');
    expect(await apply()).toMatchObject({ exit: 0, stderr: expect.stringContaining('is kept in') });
    expect(globSync(at('data/replaced-*/geth/chaindata/only-copy'))).toHaveLength(1);
    for (const path of globSync(at('data/*'))) await rm(path, { recursive: true });
    expect(await apply([], { TOY_REFUSES: toHex(3) })).toMatchObject({ exit: 0 });
    await expectEachBlockOnce();
  });

  test('needs room for the blocks', async () => {
    const records = getCanonicalRecords(await readHistory(createFolderVault(at('vault')), 'chain'));
    const job = {
      client: 'geth',
      places: { binary: '', genesis: '', args: [], datadir: at('data') },
      records,
    } as const;
    expect(await explainLackOfRoom(job, async () => 100)).toContain('needs at least');
    expect(await explainLackOfRoom(job, async () => 1e6)).toBeUndefined();
  });
});

describe('stored state', () => {
  test('is where tests and recoveries start; two are kept without keys, in both vaults and at no member', async () => {
    const readTime = async () =>
      ((await cli(['status'])).json()['chains'] as { recoveryTime: object }[])[0]?.recoveryTime;
    expect(await readTime()).toEqual({ seconds: null, blocksToImport: 9 });
    for (const imported of ['0 to 9', '10 to 11', '12 to 13']) {
      expect(await runTest()).toMatchObject({ imported });
      await grow(2);
      const janitor = createFolderJanitor(at('second'));
      await copyMissingVaultObjects(createFolderVault(at('vault')), createFolderVault(at('second')), { janitor });
    }
    // As a lifecycle rule would. The next copy brings them back.
    await rm(at('second/states'), { recursive: true });
    await copyMissingVaultObjects(createFolderVault(at('vault')), createFolderVault(at('second')));
    await mkdir(at('member'));
    await cli(['members', 'add', 'bank-a', '--folder', at('member'), '--deliver']);
    expect(await cli(['deliver'])).toMatchObject({ exit: 0 });
    expect(['vault', 'second', 'member'].map(listStoredBlocks)).toEqual([[11, 13], [11, 13], []]);
    const input = zstdDecompressSync(await readFile(listArchives()[1] ?? ''));
    expect(execFileSync('tar', ['-t'], { input }).toString()).not.toContain('key');
    expect((await cli(['verify', '--all'])).stdout).not.toContain('states/');

    const recoveryTime = { seconds: expect.any(Number), stateBlock: 13, blocksToImport: 2 };
    expect(await readTime()).toMatchObject(recoveryTime);
    await configure({ top: { vault: { folder: 'second' } } });
    expect(await apply([], { TOY_REFUSES: toHex(13) })).toMatchObject({ exit: 0 });
    expect(JSON.parse(await readFile(at('plan.json'), 'utf8'))).toMatchObject({ recoveryTime });
    await expectEachBlockOnce();
    expect(existsSync(at('data/geth/nodekey'))).toBe(false);
  });

  test('is stored again only for a new version of the client, while the newer blocks import within the budget', async () => {
    await configure({ restore: { storeState: true } });
    await runTest([], { TOY_CLIENT: 'Toy/v1.9.0' });
    await grow(2);
    expect(await runTest([], { TOY_CLIENT: 'Toy/v1.9.0' })).toMatchObject({ imported: '10 to 11' });
    expect(listStoredBlocks()).toEqual([9]);
    await runTest([], { TOY_CLIENT: 'Toy/v1.10.0' });
    expect(listStoredBlocks()).toEqual([9, 11]);
  });

  test('is passed over if it is damaged, unsigned, or of another branch, format, client or a newer version', async () => {
    const env = { TOY_CLIENT: 'Toy/v1.10.0' };
    await runTest([], env);
    await grow(2);
    await runTest([], env);
    const newest = listArchives()[1] ?? '';
    await writeFile(newest, (await readFile(newest)).fill(1, 100, 110));
    expect(await runTest([], env)).toEqual(passedOver('10 to 11', 'block 11 is passed over'));
    expect([listStoredBlocks(), existsSync(newest)]).toEqual([[9, 11], false]);

    await configure({ restore: {} });
    await backUp(extendChain(chain, 11, buildBranch(2, 2)));
    expect(await runTest()).toEqual(passedOver('10 to 12', 'another branch'));
    expect(await runTest([], { TOY_CLIENT: 'Toy/v1.9.0' })).toEqual(passedOver('0 to 12', 'version 1.10.0'));
    expect(await runTest(['--client', 'quorum'])).toEqual(passedOver('0 to 12', 'not of quorum'));
    await rm(globSync(at('vault/states/chain/*11_*.sig'))[0] ?? '');
    await configure({ restore: { args: ['--db.engine=pebble'] } });
    expect(await runTest()).toEqual({ imported: '0 to 12', stderr: expect.stringMatching(/no trusted key.*pebble/s) });
    // Without `storeState`, these tests have neither stored nor removed one.
    expect(listStoredBlocks()).toEqual([9, 11]);
  });

  test('stands in for damaged and missing files up to its block, and for no later one', async () => {
    await runTest();
    await grow(2);
    const records = getCanonicalRecords(await readHistory(createFolderVault(at('vault')), 'chain'));
    const [changed = '', lost = '', , newer = ''] = records.map(({ file }) =>
      at(`vault/${getChainFileKey('chain', file.name)}`),
    );
    await writeFile(changed, (await readFile(changed)).fill(1, 20, 30));
    await rm(lost);
    expect(await cli(['verify', '--all'])).toMatchObject({ exit: 1 });
    expect(await apply()).toMatchObject({ exit: 0 });
    await expectEachBlockOnce();
    expect((await cli(['restore', 'plan'])).stderr).toContain('Only the stored state of block 9');
    const refused = { error: { name: 'HistoryDamaged' } };
    expect((await cli(['restore', 'plan', '--client', 'quorum'])).json()).toMatchObject(refused);
    await rm(newer);
    expect((await cli(['restore', 'plan'])).json()).toMatchObject(refused);
  });

  test('lets the next test go on where one has run out of time', async () => {
    const vault = createFolderVault(at('vault'));
    const store = { vault, janitor: createFolderJanitor(at('vault')), signer: keys.signer, encryption: noEncryption };
    const { outcome, steps } = await drillChain('chain', {
      vault,
      publicKeys: [keys.publicKey],
      client: 'geth',
      places: { binary: at('toy-geth'), genesis: at('genesis.json'), args: [] },
      ledgers: LEDGERS,
      environment: ENV,
      clock: { now: () => new Date() },
      elapsed: () => performance.now(),
      openStateStore: async () => store,
      dir: at('unfinished-test'),
      batchBytes: 1,
      maxSeconds: 0,
    });
    expect([outcome, steps.at(-1)?.error]).toEqual(['unknown', 'TestUnfinished']);
    expect(await runTest()).toMatchObject({ imported: '4 to 9' });
  });

  test('with private state is only stored encrypted, and one without never stands in for it', async () => {
    const transaction = [0, 0, 21_000, new Uint8Array(0), 0, new Uint8Array(64).fill(7), 37, 1, 1];
    const tessera = { PRIVATE_CONFIG: 'tm.ipc', TOY_PAYLOAD: '0x60' };
    await configure({ client: 'quorum' });
    await backUp(extendChain(chain, 10, [{ transactions: [transaction] }]));
    // As if a script around the client had connected it to Tessera.
    expect((await runTest([], { TOY_PAYLOAD: '0x60' })).stderr).toContain('only stored encrypted');
    expect((await runTest([], { TOY_PAYLOAD_ERROR: 'connection refused' })).stderr).toContain('only stored encrypted');
    await writeFile(at('tenants.json'), '{"config":{"isMPS":true,"qbft":{"blockperiodseconds":1}}}');
    expect((await runTest(['--genesis', 'tenants.json'], { TOY_PAYLOAD: '0x' })).stderr).toContain(
      'only stored encrypted',
    );
    expect(listArchives()).toEqual([]);
    await runTest();
    expect((await apply()).json()).toMatchObject({ error: { name: 'PrivateStateMissing' } });
    expect((await runTest([], tessera)).stderr).toMatch(/built without private state.*only stored encrypted/s);
    const { identity, recipient } = await generateAgeIdentity();
    await writeFile(at('identity.txt'), identity);
    await configure({ top: { encryption: { recipients: [recipient] } } });
    // Without the operator's key, as under `serve`.
    const ctx = await loadTestContext({ cwd, env: { ...ENV, ...tessera } });
    const { result } = await runDrill(ctx, await createTestKey(ctx));
    expect(result.outcome).toBe('passed');
    expect(result.steps.at(-1)).toMatchObject({
      name: 'restore from the new state',
      text: expect.stringMatching(/^block 10,[^;]+$/),
    });
    const encrypted = listArchives().find((path) => path.endsWith('.age')) ?? '';
    expect(await readFile(encrypted, 'latin1')).toMatch(/^age-encryption/);
    const restored = await apply(['--identity', 'identity.txt'], { ...tessera, TOY_REFUSES: toHex(10) });
    expect(restored.json()).toMatchObject({ code: 'RESTORED', privateState: 'restored' });
  });

  test('and the record of a member’s test go into its own folder, and `status` counts that test', async () => {
    await writeFile(at('key.pem'), generateKeys().privateKey);
    const signing = { keyFile: 'key.pem', earlier: [await keys.signer.fingerprint()] };
    const top = { vault: { folder: 'vault', readOnly: true }, signing };
    await configure({ restore: { storeState: true, stateFolder: 'own' }, top });
    const before = globSync(at('vault/**'));
    expect((await runTest()).stderr).not.toContain('not recorded');
    expect([listStoredBlocks('own'), globSync(at('vault/**'))]).toEqual([[9], before]);
    expect((await cli(['status'])).stdout).toContain('restore tested');
  });

  test('goes into a member’s own folder, under its own key, and its copy is only read', async () => {
    await writeFile(at('key.pem'), generateKeys().privateKey);
    await writeFile(at('operator.pem'), keys.publicKey);
    await configure({ restore: { storeState: true, stateFolder: 'own' } });
    const access = ['--vault', 'vault', '--public-key', 'operator.pem'];
    const before = globSync(at('vault/**'));
    await runTest(access);
    expect(await runTest(access)).toMatchObject({ imported: undefined });
    expect([listStoredBlocks('own'), globSync(at('vault/**'))]).toEqual([[9], before]);
  });
});
