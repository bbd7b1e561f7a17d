import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createImportWalletMethod } from '../../fakes/multichain/import-dump.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { type MockMultiChainNode, type NodeOptions, startNode } from '../../fakes/multichain/node.ts';
import { createNodeShell, extractShellBlocks, hasTools } from '../../support/multichain-shell.ts';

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

testWithTools('the page about MultiChain restores by hand too: from the keys, and from a dump', async () => {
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

  const page = extractShellBlocks(await read('docs/protocols/multichain.md'));
  const block = (holding: string) => page.find((each) => each.includes(holding)) ?? '';
  await shell.run(block('rpc.netrc').replaceAll('6446', portOf(byKeys)));
  await shell.run(block('importwallet').replaceAll('/dev/shm', shell.home));
  for (const node of [byKeys, byDump]) expect(node.answer('getmultibalances')).toEqual(balances);
});
