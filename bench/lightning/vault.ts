import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { MachinesFixture } from '#test/ledgers/lightning/replication/vault/fixture.ts';
import { findVersitygw, startVersitygw } from '#test/support/emulators/versitygw.ts';
import type { BenchResult } from '../result.ts';
import { buildKilobyteWrite, computePercentile } from '../support/lightning.ts';
import { chooseSize } from '../support/size.ts';

const ROUNDS = chooseSize(10, 2);
const WRITES = chooseSize(30, 3);
/** A payment tolerates some tens of milliseconds per write. */
const MAX_LATENCY_MS = 50;

/** Measures the latency of a 1 KB write to a bucket and a local log, against a bare conditional write. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-lightning-vault-'));
  const s3 = await startVersitygw(findVersitygw() ?? '');
  const client = createS3Client(s3);
  try {
    await client.send(new CreateBucketCommand({ Bucket: 'nodes' }));
    const vault = createS3Vault({ client, bucket: 'nodes', account: s3.account });
    await using machines = await MachinesFixture.in(folder, vault);
    const node = await machines.start('one');
    const ours: number[] = [];
    const bare: number[] = [];
    for (let n = 0; n < ROUNDS * WRITES; n += 1) {
      const start = performance.now();
      await node.append(buildKilobyteWrite(n + 1));
      const middle = performance.now();
      await vault.putOnce(`bare/${n}`, randomBytes(1024));
      // The first round warms up.
      if (n >= WRITES) {
        ours.push(middle - start);
        bare.push(performance.now() - middle);
      }
    }
    await node.close();
    const p50 = computePercentile(ours, 0.5);
    const peer = computePercentile(bare, 0.5);
    console.log(
      `p99 ${computePercentile(ours, 0.99).toFixed(1)} ms, and ${computePercentile(bare, 0.99).toFixed(1)} of the bucket alone`,
    );
    return {
      name: 'lightning-vault',
      unit: 'ms',
      ours: p50,
      ratio: p50 / peer,
      peer: { name: 'a conditional write alone', value: peer },
      limit: { name: 'the goal', value: MAX_LATENCY_MS },
    };
  } finally {
    client.destroy();
    await s3.stop();
    rmSync(folder, { recursive: true });
  }
}
