import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type LockingServer, startLockingServer } from '#test/support/emulators/locked-bucket.ts';
import type { BenchResult } from '../../result.ts';
import { type FarProxy, startFarProxy } from './proxy.ts';

/** So slow that two cores keep up with 16 connections. */
export const BYTES_PER_SECOND = Number(process.env['MB_PER_SECOND'] ?? 2) * 1e6;
const REGION = 'us-east-1';

export type Comparison = Pick<BenchResult, 'unit' | 'ours' | 'peer'>;

export interface FarBucket {
  /** For `vault` in a config. */
  readonly location: object;
  /** For `--vault`. */
  readonly address: string;
}

/** An empty folder, and MinIO behind the proxy. */
export interface FarSite extends AsyncDisposable, Pick<FarProxy, 'record'> {
  readonly cwd: string;
  /** Creates a bucket, with the files of `folder` if one is given. */
  createBucket(name: string, folder?: string): Promise<FarBucket>;
  /** The remotes `far:` and `other:` are behind the proxy, and `near:` is not. */
  runRclone(...args: string[]): Promise<unknown>;
}

export async function startFarSite(roundTripMs = 30): Promise<FarSite> {
  const minio = await startLockingServer();
  const link = { roundTripMs, bytesPerSecond: BYTES_PER_SECOND };
  const { endpoint, record, stop } = await startFarProxy(minio.endpoint, link);
  const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-far-'));
  Object.assign(process.env, minio.env);

  const remotes = Object.entries({ near: minio.endpoint, far: endpoint, other: endpoint });
  writeFileSync(join(cwd, 'rclone.conf'), remotes.map(([name, url]) => formatRemote(name, url, minio)).join('\n'));
  const env = { PATH: process.env['PATH'], HOME: cwd, RCLONE_CONFIG: join(cwd, 'rclone.conf') };
  const runRclone = (...args: string[]) => promisify(execFile)('rclone', args, { cwd, env });

  return {
    cwd,
    record,
    runRclone,
    async createBucket(bucket, folder) {
      await minio.createBucket(bucket, false);
      if (folder !== undefined) await runRclone('copy', folder, `near:${bucket}`);

      const address = `s3://${bucket}?region=${REGION}&endpoint=${endpoint}`;
      return { address, location: { s3: { bucket, region: REGION, endpoint } } };
    },
    async [Symbol.asyncDispose]() {
      stop();
      await minio.stop();
      rmSync(cwd, { recursive: true, force: true });
    },
  };
}

const formatRemote = (name: string, endpoint: string, { env }: LockingServer): string => `[${name}]
type = s3
provider = Minio
region = ${REGION}
endpoint = ${endpoint}
access_key_id = ${env.AWS_ACCESS_KEY_ID}
secret_access_key = ${env.AWS_SECRET_ACCESS_KEY}
no_check_bucket = true
`;
