import { cp, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Vault } from '#core/vault.ts';
import { startProgram } from '#io/process/program.ts';
import { drillChain } from '#ledgers/ethereum/restore/drill.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { backUpChain } from '#test/support/chain/backup.ts';
import { startClique } from '#test/support/chain/clique.ts';
import {
  createTempFolder,
  describeWithGeth,
  dumpGenesis,
  type GethNode,
  runGeth,
  sendTransactions,
  startDevGeth,
  startGeth,
  waitForBlock,
} from '#test/support/chain/geth.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { testInLongRun } from '#test/support/seeds.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { getCanonicalRecords, readHistory } from '#vault/chain/history.ts';

const keys = generateKeys();
const BLOCKS_PER_FILE = 25;

/** Even without peers geth listens for them, by default on port 30303, which another geth may have. */
const WITHOUT_PEERS = ['--nodiscover', '--maxpeers', '0', '--port', '0', '--nat', 'none'];

interface RealChain {
  readonly vault: Vault;
  readonly genesis: string;
  readonly head: { readonly number: number; readonly hash: string; readonly stateRoot: string };
}

const drillOf = async ({ vault, genesis }: RealChain, binary: string, args: readonly string[], dir: string) =>
  drillChain('consortium', {
    vault,
    publicKeys: [keys.publicKey],
    client: 'geth',
    places: { binary, genesis, args },
    ledgers: LEDGERS,
    environment: {},
    clock: { now: () => new Date() },
    elapsed: () => performance.now(),
    dir: await mkdtemp(join(dir, 'drill-')),
    batchBytes: 20_000,
  });

async function headOf(node: GethNode, number: number): Promise<RealChain['head']> {
  const block = (await node.ask('eth_getBlockByNumber', `0x${number.toString(16)}`, false)) as RealChain['head'];
  return { number, hash: block.hash, stateRoot: block.stateRoot };
}

const filesOf = async (vault: Vault) =>
  getCanonicalRecords(await readHistory(vault, 'consortium')).map(({ file }) =>
    join(fileURLToPath(vault.url), 'chain', 'consortium', file.name),
  );

describeWithGeth('1.17.8', 'a real chain of geth', (binary) => {
  let chain: RealChain;
  /** The same, with files that the client cannot read as they lie. */
  let packed: Vault;
  let folder: Awaited<ReturnType<typeof createTempFolder>>;
  const datadir = () => join(folder.path, 'datadir');

  beforeAll(async () => {
    folder = await createTempFolder();
    const vault = createFolderVault(join(folder.path, 'vault'));
    const node = await startDevGeth(binary, datadir());
    await sendTransactions(node, 70);
    const settings = {
      vault,
      keys,
      node: 'consortium',
      slot: 'one',
      compression: 'none',
      blocksPerFile: BLOCKS_PER_FILE,
    } as const;
    const { sealChain } = await backUpChain([node], settings);
    const head = await headOf(node, sealChain?.head ?? -1);
    packed = createFolderVault(join(folder.path, 'packed'));
    await backUpChain([node], { ...settings, vault: packed, compression: 'zstd' });
    await node.stop();
    const genesis = join(folder.path, 'genesis.json');
    await writeFile(genesis, await dumpGenesis(binary, datadir()));
    chain = { vault, genesis, head };
  });
  afterAll(async () => folder[Symbol.asyncDispose]());

  test('a geth chain is exported byte for byte as geth exports it', async () => {
    const file = join(folder.path, 'theirs.rlp');
    await runGeth(binary, ['--datadir', datadir(), 'export', file, '0', String(chain.head.number)]);
    const ours = await Promise.all((await filesOf(chain.vault)).map((each) => readFile(each)));
    expect(ours).toHaveLength(Math.ceil((chain.head.number + 1) / BLOCKS_PER_FILE));
    expect(Buffer.concat(ours).equals(await readFile(file))).toBe(true);
  });

  test('a restore test of a Geth chain ends with the same last block and state as the original', async () => {
    const result = await drillOf(chain, binary, [], folder.path);
    expect(result).toMatchObject({ outcome: 'passed', set: 'consortium/1', network: 'acme' });
    const { number, hash, stateRoot } = chain.head;
    // A backup ends at the last final block, which on this chain is every 32nd.
    expect(number).toBeGreaterThanOrEqual(64);
    expect(number % 32).toBe(0);
    expect(result.steps.at(-1)).toMatchObject({ name: 'check the head', outcome: 'passed' });
    expect(result.steps.at(-1)?.text).toContain(`block ${number}, ${hash}, state root ${stateRoot}, by Geth/v1.17.8`);
    expect(result.rtoMilliseconds).toBe(result.steps.reduce((sum, { milliseconds }) => sum + milliseconds, 0));
  });

  test('a restore plan’s commands, run by hand, restore the same chain as restore apply', async () => {
    const cwd = folder.path;
    await writeFile(join(cwd, 'public-key.pem'), keys.publicKey);
    const flags = ['--vault', fileURLToPath(packed.url), '--public-key', 'public-key.pem', '--genesis', 'genesis.json'];
    const args = [
      'restore',
      'plan',
      ...flags,
      '--binary',
      binary,
      '--datadir',
      join(cwd, 'by hand'),
      '--out',
      'plan.json',
    ];
    expect(await runCli([...args, '--json'], { cwd })).toMatchObject({ exit: 0 });
    const { steps } = JSON.parse(await readFile(join(cwd, 'plan.json'), 'utf8'));
    expect(steps.map(({ run }: { run: string }) => run.split(' ')[0])).toContain('zstd');
    const script = steps.map(({ run }: { run: string }) => run).join('\n');
    const { status, stderr } = await startProgram({ argv: ['sh', '-ec', script], environment: process.env }).ended;
    expect([status, stderr.slice(-500)]).toEqual([0, expect.anything()]);
    const node = await startGeth(binary, join(cwd, 'by hand'), WITHOUT_PEERS);
    expect(await headOf(node, chain.head.number)).toEqual(chain.head);
    await node.stop();
  });

  test('restoring a chain creates a data directory that Geth can open', async () => {
    const cwd = folder.path;
    const flags = ['--to', 'applied', '--public-key', 'public-key.pem', '--genesis', 'genesis.json'];
    const { exit, json } = await runCli(['restore', 'apply', 'plan.json', ...flags, '--json'], { cwd });
    expect([exit, json()]).toMatchObject([0, { code: 'RESTORED', head: chain.head }]);
    const node = await startGeth(binary, join(cwd, 'applied'), WITHOUT_PEERS);
    expect(await headOf(node, chain.head.number)).toEqual(chain.head);
    await node.stop();
  });

  test('one changed byte in a block file fails the restore test before geth reads the file', async () => {
    const copy = join(folder.path, 'changed');
    await cp(fileURLToPath(chain.vault.url), copy, { recursive: true });
    const vault = createFolderVault(copy);
    const file = (await filesOf(vault))[1] ?? '';
    const bytes = await readFile(file);
    // In the last block's body, far from any length.
    bytes.writeUInt8((bytes.at(-40) ?? 0) ^ 1, bytes.length - 40);
    await writeFile(file, bytes);
    const result = await drillOf({ ...chain, vault }, binary, [], folder.path);
    expect(result.outcome).toBe('failed');
    expect(result.steps.at(-1)).toMatchObject({ outcome: 'failed' });
    expect(result.steps.at(-1)?.name).toMatch(/^import blocks/);
  });

  test('a chain fails its restore test with another network’s genesis', async () => {
    const genesis = JSON.parse(await readFile(chain.genesis, 'utf8'));
    const foreign = join(folder.path, 'foreign.json');
    await writeFile(foreign, JSON.stringify({ ...genesis, gasLimit: '0xaf79e1' }));
    const result = await drillOf({ ...chain, genesis: foreign }, binary, [], folder.path);
    expect(result.steps.at(-1)).toMatchObject({ outcome: 'failed' });
    expect(result.steps.at(-1)?.text).toMatch(/^ImportRefused: .*unknown ancestor/);
  });
});

describeWithGeth('1.13.15', 'a real Clique network of three signers', (binary) => {
  // By default, `consortium.long.test.ts` tests and restores a Clique chain with this version.
  testInLongRun(
    'a multi-node proof-of-authority (Clique) chain is restored to the same last block and state',
    async () => {
      await using folder = await createTempFolder();
      const vault = createFolderVault(join(folder.path, 'vault'));
      const network = await startClique(binary, folder.path);
      const [node] = network.nodes;
      if (node === undefined) throw new Error('no signer');
      try {
        await waitForBlock(node, 3);
        await sendTransactions(node, 3);
        const settings = {
          vault,
          keys,
          node: 'consortium',
          slot: 'one',
          compression: 'zstd',
          blocksPerFile: 4,
        } as const;
        const { sealChain } = await backUpChain(network.nodes, settings);
        const head = await headOf(node, sealChain?.head ?? -1);
        const result = await drillOf(
          { vault, genesis: network.genesis, head },
          binary,
          ['--state.scheme=hash'],
          folder.path,
        );
        expect(result.steps.filter(({ outcome }) => outcome !== 'passed')).toEqual([]);
        expect(result.steps.at(-1)?.text).toContain(`block ${head.number}, ${head.hash}, state root ${head.stateRoot}`);
      } finally {
        await network.stop();
      }
    },
  );
});
