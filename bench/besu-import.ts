import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startSupervisedProgram } from '#io/process/supervised-program.ts';
import { importWithAgent } from '#protocols/ethereum/restore/besu-agent.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { createAccount } from '#test/fakes/quorum/accounts.ts';
import { createBesuDriver, createBesuNode } from '#test/stories/ethereum/besu.ts';
import { buildQbftChain } from '#test/support/chain/qbft-chain.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { BenchResult } from './result.ts';
import { BESU } from './support/requirements.ts';
import { chooseSize } from './support/size.ts';

const BLOCKS = chooseSize(10_000, 20);

/** Imports empty QBFT blocks of four validators into Besu, then lets a second Besu sync them from it. Both times include the JVM's start. */
export async function run(): Promise<BenchResult> {
  const binary = BESU ?? '';
  const work = await mkdtemp(join(tmpdir(), 'ledgerhold-bench-'));
  const source = await createBesuNode(binary, work, 'source');
  const follower = await createBesuNode(binary, work, 'follower');
  try {
    const chain = buildQbftChain(
      Array.from({ length: 4 }, () => createAccount()),
      BLOCKS,
    );
    const file = join(work, 'blocks.rlp');
    await writeFile(source.genesis, JSON.stringify(chain.genesis));
    await writeFile(file, Buffer.concat(chain.blocks));

    const argv = CLIENT_COMMANDS.besu.importFile({ ...source, ...createBesuDriver(binary) }, file);
    const importStart = performance.now();
    const end = await importWithAgent(
      { genesis: source.genesis, work, environment: process.env, warn: console.error },
      (environment, onLine) => startSupervisedProgram(argv, environment, onLine).ended,
    );
    if (end.status !== 0) throw new Error(end.stderr);
    const ours = (performance.now() - importStart) / BLOCKS;

    await source.installFiles([]);
    await source.start();
    await follower.installFiles([source]);
    const syncStart = performance.now();
    await follower.start();
    await pollUntilDefined(async () => (await follower.readHeight()) === BLOCKS || undefined, 'the sync', 250);
    const value = (performance.now() - syncStart) / BLOCKS;
    return {
      name: 'besu-import',
      unit: 'ms a block',
      ours,
      peer: { name: 'Besu’s sync from a peer', value },
      ratio: ours / value,
      limit: { name: '2 × the sync', value: 2 * value },
    };
  } finally {
    await Promise.all([source.stop(), follower.stop()]);
    await rm(work, { recursive: true });
  }
}
