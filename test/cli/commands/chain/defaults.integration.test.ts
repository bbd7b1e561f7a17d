import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildValidatorBlocks } from '#test/support/chain/validators.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import '#test/support/no-pauses.ts';

const blocks = await buildValidatorBlocks();

let cwd: string;
let stops: AsyncDisposableStack;
const cli = (...args: string[]) => runCli([...args, '--json'], { cwd });

beforeEach(async () => {
  stops = new AsyncDisposableStack();
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-chain-defaults-'));
  stops.defer(() => rm(cwd, { recursive: true }));
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
});
afterEach(() => stops.disposeAsync());

/** Writes a config by hand for four validators, of which the first is the monitor, and stops those in `down`. */
async function configure(down: readonly number[], settings = {}): Promise<void> {
  const nodes = await Promise.all([0, 1, 2, 3].map(() => startFakeEthereumNode({ blocks, head: 8 })));
  for (const [at, node] of nodes.entries())
    if (down.includes(at)) await node[Symbol.asyncDispose]();
    else stops.use(node);

  const validators = nodes.map(({ url }, at) => ({ name: `bank-${at}`, rpc: url }));
  const chain = { name: 'chain', protocol: 'ethereum', client: 'geth', monitor: { rpc: nodes[0]?.url }, validators };
  const config = {
    network: 'acme',
    vault: { folder: 'vault' },
    encryption: 'none',
    signing: { keyFile: 'signing-key.pem' },
    nodes: [{ ...chain, ...settings }],
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
}

test.each([
  [{}, 1],
  [{ enabled: false }, 0],
])('with %j, `serve` stores %i file of a chain', async (settings, files) => {
  await configure([], settings);

  await cli('serve', '--once');

  expect((await cli('status')).json()).toMatchObject({ chains: [{ enabled: files === 1, files }] });
});

test.each([
  ['another validator', 3],
  ['the monitor', 0],
])('a backup continues while %s is down, as one of four', async (_, down) => {
  await configure([down]);

  expect(await cli('backup')).toMatchObject({ exit: 0 });
  expect((await cli('status')).json()).toMatchObject({ chains: [{ last: { head: { number: 8 } } }] });
});

test.each([
  [[2, 3], {}],
  [[3], { agreement: 'all' }],
])('with the validators %j down and %j, no block is stored', async (down, settings) => {
  await configure(down, settings);

  expect((await cli('backup')).json()).toMatchObject({ error: { name: 'ConsensusStalled' } });
});
