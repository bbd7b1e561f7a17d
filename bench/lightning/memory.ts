import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { createS3Client } from '#aws/s3/client.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import {
  LARGE_CHANGES,
  MeasuredNode,
  type MeasuredNodeOptions,
  readMemory,
} from '#test/fakes/lightning/measured-node.ts';
import { findVersitygw, startVersitygw } from '#test/support/emulators/versitygw.ts';
import type { BenchResult } from '../result.ts';
import { computePercentile } from '../support/lightning.ts';
import { chooseSize } from '../support/size.ts';

const WRITES = chooseSize(10_000, 5);
/** A vault takes milliseconds for each write. */
const VAULT_WRITES = chooseSize(500, 5);
const LARGE_BYTES = chooseSize(20e6, 80_000);
/** Always enough for a compaction at 3 MB. */
const LARGEST_BYTES = chooseSize(64e6, 8e6);
const KILOBYTE_STATEMENT = `INSERT INTO invoices (text) VALUES ('${'5a'.repeat(440)}')`;

const formatMegabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`;

/**
 * Measures the resident memory of the built plugin with its worker, and of their replica. Run `npm run build` first.
 * The sum of two processes counts Node's own program twice, so the figure that counts each page once is beside it.
 */
export async function run(): Promise<BenchResult> {
  const s3 = await startVersitygw(findVersitygw() ?? '');
  const client = createS3Client(s3);
  try {
    await client.send(new CreateBucketCommand({ Bucket: 'nodes' }));
    const { recipient } = await generateAgeIdentity();
    const env = {
      AWS_ACCESS_KEY_ID: s3.credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: s3.credentials.secretAccessKey,
    };
    const toVault = (url: string) => ({ replicaArgs: ['--vault', url, '--recipient', recipient], env });
    const toBucket = (prefix: string) => toVault(`s3://nodes/${prefix}?region=${s3.region}&endpoint=${s3.endpoint}`);
    const peaks = [
      await measureSmallWrites('replica', WRITES, { replicaArgs: ['--compact-at', '3'] }),
      await measureSmallWrites('folder vault', VAULT_WRITES, toVault('vault')),
      await measureSmallWrites('S3 vault', VAULT_WRITES, toBucket('small')),
    ];
    for (const shape of ['one statement', 'small statements'] as const) {
      for (const bytes of [LARGE_BYTES, LARGEST_BYTES]) await measureLargeChange('replica', shape, bytes, {});
      await measureLargeChange('compacting replica', shape, LARGEST_BYTES, { replicaArgs: ['--compact-at', '3'] });
    }
    await measureLargeChange('folder vault', 'one statement', LARGEST_BYTES, toVault('vault'));
    await measureLargeChange('S3 vault', 'one statement', LARGEST_BYTES, toBucket('large'));
    const ours = Math.max(...peaks) / 1e6;
    const empty = (await measureEmptyProcess()) / 1e6;
    return {
      name: 'lightning-memory',
      unit: 'MB',
      ours,
      ratio: ours / (2 * empty),
      peer: { name: 'two empty Node processes', value: 2 * empty },
      limit: { name: 'one empty Node process', value: empty },
    };
  } finally {
    client.destroy();
    await s3.stop();
  }
}

/** Resolves to the sum of the peaks of plugin and worker. */
async function measureSmallWrites(name: string, writes: number, options: MeasuredNodeOptions): Promise<number> {
  await using node = await MeasuredNode.start(options);
  const idle = node.readPluginMemory();
  const times: number[] = [];
  for (let n = 0; n < writes; n += 1) {
    const start = performance.now();
    await node.change([KILOBYTE_STATEMENT]);
    times.push(performance.now() - start);
  }
  const { resident, peak, distinct } = node.readPluginMemory();
  console.log(
    `${name}: plugin and worker ${formatMegabytes(idle.resident)} idle, ${formatMegabytes(resident)} after ${writes} writes`,
    `(${formatMegabytes(distinct)} with each page counted once), peak ${formatMegabytes(peak)};`,
    `replica's peak ${formatMegabytes(node.readReplicaMemory().peak)}; median write ${computePercentile(times, 0.5).toFixed(2)} ms`,
  );
  return peak;
}

async function measureLargeChange(
  name: string,
  shape: keyof typeof LARGE_CHANGES,
  bytes: number,
  options: MeasuredNodeOptions,
): Promise<void> {
  await using node = await MeasuredNode.start(options);
  const plugin = node.readPluginMemory();
  const replica = node.readReplicaMemory();
  const statements = LARGE_CHANGES[shape](bytes);
  const start = performance.now();
  await node.change(statements);
  const seconds = (performance.now() - start) / 1000;

  if (options.replicaArgs?.includes('--compact-at') === true) await node.waitForSnapshot();
  const formatGrowth = (growth: number) => `${(growth / bytes).toFixed(1)} ×`;
  const { peak, resident } = node.readPluginMemory();
  console.log(
    `${name}, ${formatMegabytes(bytes)} in ${shape}: plugin and worker grow by ${formatGrowth(peak - plugin.resident)}`,
    `(${formatMegabytes(resident)} afterwards), the replica by ${formatGrowth(node.readReplicaMemory().peak - replica.resident)};`,
    `${seconds.toFixed(1)} s`,
  );
}

async function measureEmptyProcess(): Promise<number> {
  const child = spawn(process.execPath, ['--eval', 'setTimeout(() => {}, 60_000)']);
  await sleep(1000);
  const { resident } = readMemory([child.pid ?? 0]);
  child.kill();
  await once(child, 'exit');
  return resident;
}
