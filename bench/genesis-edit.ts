import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { NETWORK } from '#test/support/growth/long-histories.ts';
import type { BenchResult } from './result.ts';
import { measureCommand } from './support/measure-command.ts';
import { generateSealedBlocks } from './support/sealed-blocks.ts';
import { describeChainNode, keys, runCli, writeConfig } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

const OLD_BLOCKS = chooseSize(10_000, 20);
const BLOCKS_A_DAY = chooseSize(100, 2);
const MAX_RATIO = 1.2;

/** Compares the CPU time of a member's daily `verify` after an edit of the boot nodes with that of the day before. */
export async function run(): Promise<BenchResult> {
  const sealed = generateSealedBlocks('qbft', OLD_BLOCKS + 2 * BLOCKS_A_DAY, await createKeccak256());
  const blocks = await Array.fromAsync(sealed, ({ bytes }) => bytes);
  const root = mkdtempSync(join(tmpdir(), 'ledgerhold-genesis-edit-'));
  const operator = join(root, 'operator');
  const genesis = join(root, 'genesis.json');

  async function measureDay(day: number, bootnodes: readonly string[]): Promise<number> {
    await using node = await startFakeEthereumNode({ blocks: blocks.slice(0, OLD_BLOCKS + day * BLOCKS_A_DAY) });
    const chain = {
      ...describeChainNode(node.url),
      client: 'besu',
      blocksPerFile: OLD_BLOCKS / 10,
      restore: { genesis },
    };
    writeFileSync(genesis, JSON.stringify({ config: { qbft: {}, discovery: { bootnodes } }, gasLimit: 8_000_000 }));
    writeConfig(operator, { vault: { folder: './vault' }, nodes: [chain] });

    await runCli(operator, ['backup', '--slot', `day-${day}`]);
    if (day === 0) await runCli(operator, ['members', 'add', 'bank', '--folder', join(root, 'copy'), '--deliver']);
    await runCli(operator, ['deliver']);

    const copy = ['--vault', join(root, 'copy/ledgerhold', NETWORK, 'bank'), '--public-key', 'public-key.pem'];
    return (await measureCommand(root, ['verify', '--all', ...copy, '--checkpoint', 'checkpoint.json'])).cpuSeconds;
  }

  try {
    mkdirSync(join(root, 'copy'));
    writeFileSync(join(root, 'public-key.pem'), keys.publicKey);

    console.log(`the first check: ${(await measureDay(0, [])).toFixed(2)} CPU s`);
    const before = await measureDay(1, []);
    const ours = await measureDay(2, ['enode://new@127.0.0.1:30303']);
    return {
      name: 'genesis-edit',
      unit: 'CPU s',
      ours,
      peer: { name: 'the day before', value: before },
      ratio: ours / before,
      limit: { name: `${MAX_RATIO} × the day before`, value: MAX_RATIO * before },
    };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
