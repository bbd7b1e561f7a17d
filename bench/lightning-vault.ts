import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { s3Client } from '../src/aws/s3/client.ts';
import { s3Vault } from '../src/aws/s3/vault.ts';
import { MachinesHere } from '../test/features/lightning/vault/machine-here.ts';
import { findVersitygw, startVersitygw } from '../test/support/emulators/versitygw.ts';
import type { BenchResult } from './result.ts';
import { kilobyte, percentile } from './support/lightning.ts';

const ROUNDS = 10;
const WRITES = 30;
/** Milliseconds: tens of them are what a payment bears. */
const MOST = 50;

/** Milliseconds until a write of 1 KB is in a bucket, with a log beside it, against the bucket's conditional write alone. */
export async function run(): Promise<BenchResult> {
  const binary = findVersitygw();
  if (binary === undefined) throw new Error('run scripts/install-versitygw.sh');
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-vault-'));
  const s3 = await startVersitygw(binary);
  const client = s3Client(s3);
  try {
    await client.send(new CreateBucketCommand({ Bucket: 'nodes' }));
    const vault = s3Vault({ client, bucket: 'nodes', account: s3.account });
    await using machines = await MachinesHere.in(folder, vault);
    const node = await machines.start('one');
    const ours: number[] = [];
    const bare: number[] = [];
    for (let n = 0; n < ROUNDS * WRITES; n += 1) {
      const start = performance.now();
      await node.append(kilobyte(n + 1));
      const middle = performance.now();
      await vault.putOnce(`bare/${n}`, randomBytes(1024));
      // The first round warms up.
      if (n >= WRITES) {
        ours.push(middle - start);
        bare.push(performance.now() - middle);
      }
    }
    await node.close();
    const [p50, peer] = [percentile(ours, 0.5), percentile(bare, 0.5)];
    console.log(
      `p99 ${percentile(ours, 0.99).toFixed(1)} ms, and ${percentile(bare, 0.99).toFixed(1)} of the bucket alone`,
    );
    return {
      ...{ name: 'lightning-vault', unit: 'ms', ours: p50, ratio: p50 / peer },
      peer: { name: 'a conditional write alone', value: peer },
      limit: { name: 'the goal', value: MOST },
    };
  } finally {
    client.destroy();
    await s3.stop();
    rmSync(folder, { recursive: true });
  }
}
