import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createImportWalletMethod } from '../../fakes/multichain/import-dump.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, type NodeOptions, startNode } from '../../fakes/multichain/node.ts';
import { readCodeBlocks, startGuide } from '../../support/guide.ts';
import { createNodeShell, extractShellBlocks, hasTools } from '../../support/multichain/multichain-shell.ts';

const testWithTools = hasTools ? test : test.skip;
const read = (file: string) => readFile(join(import.meta.dirname, '../../..', file), 'utf8');
const portOf = ({ origin }: MockMultiChainNode) => new URL(origin).port;

/** A network of this name, and a master that owns all of its keys. */
async function lostNetwork(name: string) {
  const password = randomUUID();
  const { chain, keys } = makeNetwork(20, name);
  const start = (more: Partial<NodeOptions> = {}) => startNode({ chain, password, ...more });
  const master = await start();
  for (const key of keys) master.put({ address: key.address, key, label: '' });
  return { password, start, master, balances: master.answer('getmultibalances') };
}

testWithTools('the MultiChain guide’s commands back up a wallet, copy it to a standby, and restore it', async () => {
  const page = 'protocols/multichain-special-cases.md';
  const { password, start, master, balances } = await lostNetwork('my-chain');
  await using _ = master;
  await using standby = await start({ autocombinemaxinputs: 0 });
  await using fresh = await start();
  for (const node of [standby, fresh]) node.answer('pause', 'mining');
  await using guide = await startGuide(page, {
    section: 'If Ledgerhold runs on another machine',
    places: { 'http://127.0.0.1:6446': master.origin },
    env: { MULTICHAIN_RPC_PASSWORD: password },
    // The new node runs already.
    programs: { multichaind: '/usr/bin/true' },
  });
  await guide.run(...guide.remaining);

  const entry = `    standby: { rpc: ${standby.origin}, auth: { password: { env: MULTICHAIN_RPC_PASSWORD } } }\n`;
  await guide.editConfig((yaml) => yaml + entry);
  await guide.run(...readCodeBlocks(page, 'sh', 'If you want a standby or a second node'));
  expect(standby.answer('getmultibalances')).toEqual(balances);

  await master[Symbol.asyncDispose]();
  const [startWithoutGrant = '', restore = ''] = readCodeBlocks(page, 'sh', 'If you restore step by step');
  expect(await guide.run(startWithoutGrant)).toMatch(/-initprivkey=\w{50}/);
  await guide.editConfig((yaml) => yaml.replace(entry, '').replace(master.origin, fresh.origin));
  await guide.run(restore);
  expect(fresh.answer('getmultibalances')).toEqual(balances);
});

testWithTools('the MultiChain guide’s manual steps restore a wallet from the keys, and from a dump', async () => {
  const { password, start, master, balances } = await lostNetwork('CHAIN');
  await using byKeys = await start();
  await using byDump: MockMultiChainNode = await start({ also: createImportWalletMethod(() => byDump) });
  await using shell = await createNodeShell(portOf(byDump), password);
  const setUp = extractShellBlocks(await read('examples/multichain/README.md'))[0]?.replace(/^export .*/m, '') ?? '';
  const config = `sed -i 's/6446/${portOf(master)}/; s/blockchain: my-chain/blockchain: CHAIN/; s|# walletFolder: .*|walletFolder: ${shell.home}/shared|' ledgerhold.yaml
mkdir shared; export MULTICHAIN_RPC_PASSWORD=${password}; ledgerhold backup
echo "machine 127.0.0.1 login multichainrpc password ${password}" > rpc.netrc`;
  await shell.run([setUp, config].join('\n'));
  await master[Symbol.asyncDispose]();

  const page = extractShellBlocks(await read('docs/protocols/multichain-special-cases.md'));
  const block = (holding: string) => page.find((each) => each.includes(holding)) ?? '';
  await shell.run(block('rpc.netrc').replaceAll('6446', portOf(byKeys)));
  await shell.run(block('importwallet').replaceAll('/dev/shm', shell.home));
  for (const node of [byKeys, byDump]) expect(node.answer('getmultibalances')).toEqual(balances);
});
