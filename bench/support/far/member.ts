import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { NETWORK } from '#test/support/growth/long-histories.ts';
import { measureCommand } from '../measure-command.ts';
import { generateSealedBlocks } from '../sealed-blocks.ts';
import { describeChainNode, keys, runCli, writeConfig } from '../sites.ts';
import { chooseSize } from '../size.ts';
import type { Comparison, FarSite } from './site.ts';

const OLD_BLOCKS = chooseSize(10_000, 20);
/** One day of a chain that is 100 days old. */
const NEW_BLOCKS = chooseSize(100, 2);

/** The CPU time of a member's `verify` of a QBFT chain in its bucket, on two days with a delivery in between. */
export async function measureMemberCheck(site: FarSite): Promise<Comparison> {
  const sealed = generateSealedBlocks('qbft', OLD_BLOCKS + NEW_BLOCKS, await createKeccak256());
  const blocks = await Array.fromAsync(sealed, ({ bytes }) => bytes);
  const { address } = await site.createBucket('member');

  const operator = join(site.cwd, 'operator');
  const delivered = join(site.cwd, 'delivered');
  const genesis = join(site.cwd, 'genesis.json');
  mkdirSync(delivered);
  writeFileSync(genesis, JSON.stringify({ config: { qbft: {} }, gasLimit: 8_000_000 }));
  writeFileSync(join(site.cwd, 'public-key.pem'), keys.publicKey);

  async function backUp(count: number): Promise<void> {
    await using node = await startFakeEthereumNode({ blocks: blocks.slice(0, count) });
    const chain = { ...describeChainNode(node.url), client: 'besu', restore: { genesis } };
    writeConfig(operator, { vault: { folder: './vault' }, nodes: [chain] });
    await runCli(operator, ['backup', '--slot', `blocks-${count}`]);
  }

  async function measureNextDay(): Promise<number> {
    await runCli(operator, ['deliver']);
    await site.runRclone('copy', join(delivered, 'ledgerhold', NETWORK, 'bank'), 'near:member');

    const copy = ['--vault', address, '--public-key', 'public-key.pem', '--genesis', genesis];
    const state = ['--remember', 'seen.json', '--checkpoint', 'checkpoint.json'];
    return (await measureCommand(site.cwd, ['verify', '--all', ...copy, ...state])).cpuSeconds;
  }

  await backUp(OLD_BLOCKS);
  await runCli(operator, ['members', 'add', 'bank', '--folder', delivered]);
  await runCli(operator, ['members', 'resume', 'bank']);
  const first = await measureNextDay();

  await backUp(OLD_BLOCKS + NEW_BLOCKS);
  return { unit: 'CPU s', ours: await measureNextDay(), peer: { name: 'the first check', value: first } };
}
