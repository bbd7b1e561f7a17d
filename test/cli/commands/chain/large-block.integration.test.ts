import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { MAX_BLOCK_BYTES } from '#protocols/ethereum/blocks/splitter.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

/** Six blocks, of which block 4 has exactly this size. */
async function buildChainWithBlockOf(bytes: number): Promise<ToyChain> {
  const build = (dataBytes: number) => {
    const transactions = [[0, 1, 21_000, Buffer.alloc(20, 7), 0, Buffer.alloc(dataBytes, 1), 27, 1, 1]];
    return buildToyChain([{}, {}, {}, {}, { transactions }, {}]);
  };
  // From this size on, the lengths take as many bytes as in the largest block.
  const sampleBytes = 2 ** 16;
  const overhead = ((await build(sampleBytes)).blocks[4]?.length ?? 0) - sampleBytes;

  const chain = await build(bytes - overhead);
  expect(chain.blocks[4]).toHaveLength(bytes);
  return chain;
}

async function writeProject(cwd: string, rpc: string) {
  const keys = generateKeys();
  const chain = { name: 'chain', protocol: 'ethereum', client: 'geth', enabled: true, blocksPerFile: 3 };
  const config = {
    network: 'acme',
    vault: { folder: 'vault' },
    encryption: 'none',
    signing: { keyFile: 'key.pem' },
    nodes: [{ ...chain, monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] }],
    members: [{ id: 'bank-a', folder: 'member' }],
  };
  await mkdir(join(cwd, 'member'));
  await writeFile(join(cwd, 'key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(join(cwd, 'public-key.pem'), keys.publicKey);
  await writeFile(join(cwd, 'genesis.json'), '{"config":{"chainId":1}}');
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
}

test('the largest block is stored, verified, delivered, and restored from a member’s copy', async () => {
  await using temp = await createTempFolder();
  const cwd = temp.path;
  const { blocks, hashes } = await buildChainWithBlockOf(MAX_BLOCK_BYTES);
  await using node = await startFakeEthereumNode({ blocks });
  await writeProject(cwd, node.url);
  const client = await installToyClient(cwd);
  const head = JSON.stringify({ number: '0x5', hash: hashes[5], stateRoot: `0x${'00'.repeat(32)}` });
  const env = { ...process.env, ...client.environment, TOY_HEAD: head };
  const key = ['--public-key', 'public-key.pem'];
  const copy = 'member/ledgerhold/acme/bank-a';

  for (const command of [
    ['backup'],
    ['verify', '--all'],
    ['members', 'add', 'bank-a', '--deliver'],
    ['deliver'],
    ['verify', '--all', '--vault', copy, ...key],
    ['restore', 'plan', '--vault', copy, ...key, '--client', 'geth', '--out', 'plan.json'],
    ['restore', 'apply', 'plan.json', '--to', 'new', ...key, '--genesis', 'genesis.json', '--binary', client.binary],
  ]) {
    const { exit, stdout } = await runCli([...command, '--json'], { cwd, env });
    expect({ command, failure: exit === 0 ? undefined : stdout }).toEqual({ command });
  }

  expect(JSON.parse(await readFile(join(cwd, 'plan.json'), 'utf8')).files).toMatchObject([{ end: 2 }, { end: 5 }]);
  expect(await client.listSubcommands()).toContainEqual(expect.stringContaining('import'));
});

test('a block above the limit is refused with the limit, and the earlier backup stays good', async () => {
  await using temp = await createTempFolder();
  const cwd = temp.path;
  const { blocks } = await buildChainWithBlockOf(MAX_BLOCK_BYTES + 1);
  await using node = await startFakeEthereumNode({ blocks, head: 2 });
  await writeProject(cwd, node.url);
  expect((await runCli(['backup', '--slot', 'one'], { cwd })).exit).toBe(0);

  node.setHead(5);
  const { exit, stderr } = await runCli(['backup', '--slot', 'two'], { cwd });

  expect([exit, stderr]).toEqual([1, expect.stringMatching(/block 4 was not stored.*the limit for a block is 16 MiB/)]);
  expect(stderr).not.toMatch(/damaged/i);
  expect((await runCli(['verify', '--all'], { cwd })).exit).toBe(0);
});
