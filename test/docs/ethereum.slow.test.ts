import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import {
  createTempFolder,
  describeWithGeth,
  dumpGenesis,
  runGeth,
  sendTransactions,
  startDevGeth,
} from '../support/chain/geth.ts';
import { readCodeBlocks, startGuide } from '../support/guide.ts';

const PAGE = 'protocols/ethereum.md';

/** Real blocks, so that a real client imports them. */
async function mineChain(binary: string) {
  await using folder = await createTempFolder();
  const node = await startDevGeth(binary, folder.path);
  const blocks: Buffer[] = [];
  try {
    await sendTransactions(node, 3);
    for (const head = Number(await node.ask('eth_blockNumber')); blocks.length <= head;) {
      const block = await node.ask('debug_getRawBlock', `0x${blocks.length.toString(16)}`);
      blocks.push(Buffer.from(String(block).slice(2), 'hex'));
    }
  } finally {
    await node.stop();
  }
  return { blocks, genesis: await dumpGenesis(binary, folder.path) };
}

describeWithGeth('1.17.8', 'the commands of the manual, on Ethereum', (binary) => {
  test('the Ethereum guide’s commands back up a chain, restore it into geth, and import its history elsewhere', async () => {
    const { blocks, genesis } = await mineChain(binary);
    await using monitor = await startFakeEthereumNode({ blocks });
    await using bankA = await startFakeEthereumNode({ blocks });
    const files = { 'genesis.json': genesis };
    const places = {
      'http://10.0.0.5:8545': monitor.url,
      'https://rpc.bank-a.example.com': bankA.url,
    };
    await using guide = await startGuide(PAGE, { section: 'Set up', places, files, programs: { geth: binary } });
    await guide.run(
      ...guide.remaining,
      ...readCodeBlocks(PAGE, 'sh', 'Test'),
      ...readCodeBlocks(PAGE, 'sh', 'Recover'),
    );
    const exported = join(guide.home, 'restored.rlp');
    await runGeth(binary, ['--datadir', join(guide.home, 'restored'), 'export', exported]);
    expect((await readFile(exported)).equals(Buffer.concat(blocks))).toBe(true);

    await using newcomer = await startGuide(PAGE, { section: 'Set up', places, files });
    await guide.run(`ledgerhold history --format kaleido > '${newcomer.home}/history.json'`);
    await cp(join(guide.home, 'vault/chain/chain'), join(newcomer.home, 'files'), { recursive: true });
    await newcomer.run(...readCodeBlocks('restore-chain.md', 'sh', 'If you come from Kaleido'));
    expect(await newcomer.run('ledgerhold verify --all --json')).toContain('"code":"PROVEN"');
  });
});
