import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import type { BenchResult } from './result.ts';
import { startBucketServer } from './support/bucket-server.ts';
import { measureCommand } from './support/measure-command.ts';
import { buildChainHistory, describeChainNode, writeConfig } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

/** Five years of four backups a day, and the most runs that can follow an index. */
const RUNS = chooseSize(7311, 47);
const MAX_REQUESTS = 500;
const MAX_MEGABYTES = 200;

/** Counts the requests of `restore plan` for an old chain with a second vault, and prints its memory. */
export async function run(): Promise<BenchResult> {
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'bench' });
  const root = mkdtempSync(join(tmpdir(), 'ledgerhold-old-chain-'));
  const s3 = await startBucketServer();

  try {
    const vault = new CountingVault();
    const chain = await buildChainHistory(vault, RUNS);
    await using node = await startFakeEthereumNode({ blocks: chain.blocks.slice(0, RUNS) });

    const addBucket = (bucket: string) => {
      s3.buckets.set(bucket, vault);
      return { s3: { bucket, region: 'us-east-1', endpoint: s3.endpoint, pathStyle: true } };
    };
    writeConfig(root, {
      vault: addBucket('first'),
      secondVault: addBucket('second'),
      nodes: [describeChainNode(node.url)],
    });

    const measure = async (...argv: string[]) => {
      const before = s3.counter.requests;
      const { peakMegabytes } = await measureCommand(root, argv);
      return { requests: s3.counter.requests - before, peakMegabytes };
    };
    const list = await measure('list');
    const plan = await measure('restore', 'plan');

    const memory = `${plan.peakMegabytes.toFixed(0)} MB (goal: ${MAX_MEGABYTES})`;
    console.log(`a plan after ${RUNS} backups: ${plan.requests} requests, ${memory}`);
    return {
      name: 'old-chain-plan',
      unit: 'requests',
      ours: plan.requests,
      peer: { name: '`list`', value: list.requests },
      ratio: plan.requests / list.requests,
      limit: { name: 'the goal', value: MAX_REQUESTS },
    };
  } finally {
    s3.stop();
    rmSync(root, { recursive: true, force: true });
  }
}
