import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { BlobServiceClient, StorageSharedKeyCredential } from '@azure/storage-blob';
import { createS3Client } from '#aws/s3/client.ts';
import type { VaultLocation } from '#config/schema.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { pollUntilDefined } from '../processes.ts';
import { stopProcess, waitForServer } from './versitygw.ts';

const cache = process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache/ledgerhold');

// No SDK may look for default credentials or a metadata service from a test.
Object.assign(process.env, {
  METADATA_SERVER_DETECTION: 'none',
  GCE_METADATA_HOST: '127.0.0.1:1',
  AZURE_STORAGE_KEY: btoa('not the key'),
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ACCESS_KEY_ID: 'nobody',
  AWS_SECRET_ACCESS_KEY: 'not the key',
});

interface Server {
  readonly program: string;
  readonly args: (port: number, folder: string) => string[];
  readonly env: (key: string) => Record<string, string>;
  readonly createBucket: (endpoint: string, key: string, folder: string) => Promise<VaultLocation>;
}

export const STORE_SERVERS = ['MinIO', 'fake-gcs-server', 'Azurite'] as const;
type ServerName = (typeof STORE_SERVERS)[number];

const SERVERS: Record<ServerName, Server> = {
  MinIO: {
    program: 'conda-servers/bin/minio',
    args: (port, folder) => ['server', '--quiet', '--address', `127.0.0.1:${port}`, join(folder, 'data')],
    env: (key) => ({ MINIO_ROOT_USER: 'acme', MINIO_ROOT_PASSWORD: key, MINIO_UPDATE: 'off', MINIO_BROWSER: 'off' }),
    async createBucket(endpoint, key, folder) {
      const region = 'us-east-1';
      const client = createS3Client({ endpoint, region, credentials: { accessKeyId: 'acme', secretAccessKey: key } });
      await client.send(new CreateBucketCommand({ Bucket: 'backups' }));
      const credentials = {
        accessKeyId: { file: join(folder, 'user') },
        secretAccessKey: { file: join(folder, 'key') },
      };
      return { s3: { bucket: 'backups', region, endpoint, credentials } };
    },
  },
  'fake-gcs-server': {
    program: 'bin/fake-gcs-server',
    args: (port) =>
      `-backend memory -scheme http -host 127.0.0.1 -port ${port} -external-url http://127.0.0.1:${port}`.split(' '),
    env: () => ({}),
    async createBucket(endpoint) {
      const headers = { 'content-type': 'application/json' };
      await fetch(`${endpoint}/storage/v1/b`, { method: 'POST', headers, body: '{"name":"backups"}' });
      return { gcs: { bucket: 'backups', prefix: 'acme', endpoint } };
    },
  },
  Azurite: {
    program: 'azurite/node_modules/.bin/azurite-blob',
    args: (port) =>
      `--blobHost 127.0.0.1 --blobPort ${port} --inMemoryPersistence --disableTelemetry --skipApiVersionCheck --silent`.split(
        ' ',
      ),
    env: (key) => ({ AZURITE_ACCOUNTS: `acme:${key}` }),
    async createBucket(server, key, folder) {
      const endpoint = `${server}/acme`;
      await new BlobServiceClient(endpoint, new StorageSharedKeyCredential('acme', key)).createContainer('backups');
      return {
        azure: {
          account: 'acme',
          container: 'backups',
          endpoint,
          credentials: { accountKey: { file: join(folder, 'key') } },
        },
      };
    },
  },
};

/** `scripts/install-conda-servers.sh` and `scripts/install-store-emulators.sh` install them. In CI, a missing one fails its tests. */
export const isInstalled = (name: ServerName): boolean =>
  process.env['CI'] !== undefined || existsSync(join(cache, SERVERS[name].program));

export interface StoreServer {
  /** The empty bucket `backups`. Its credentials are files, and differ from those of every other server. */
  readonly location: VaultLocation;
  stop(): Promise<void>;
}

export async function startStoreServer(name: ServerName): Promise<StoreServer> {
  const { program, args, env, createBucket } = SERVERS[name];
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-store-'));
  const key = randomBytes(32).toString('base64');
  await writeFile(join(folder, 'user'), 'acme\n');
  await writeFile(join(folder, 'key'), `${key}\n`);
  const [port = 0] = await reserveFreePorts(1);
  const server = spawn(join(cache, program), args(port, folder), {
    cwd: folder,
    stdio: 'ignore',
    env: { ...env(key), HOME: folder, PATH: process.env['PATH'] },
  });
  const stop = async () => {
    await stopProcess(server);
    await rm(folder, { recursive: true });
  };
  const endpoint = `http://127.0.0.1:${port}`;
  await waitForServer(server, endpoint, stop);
  try {
    // MinIO answers before it is ready.
    if (name === 'MinIO')
      await pollUntilDefined(async () => (await fetch(`${endpoint}/minio/health/cluster`)).ok || undefined, name, 50);
    return { location: await createBucket(endpoint, key, folder), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
