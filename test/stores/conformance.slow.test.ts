import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { BlobServiceClient, StorageSharedKeyCredential } from '@azure/storage-blob';
import { describe, expect } from '@jest/globals';
import { reserveFreePorts } from '../../src/io/process/supervised-program.ts';
import { createS3Client } from '../../src/aws/s3/client.ts';
import type { VaultLocation } from '../../src/config/schema.ts';
import { openStore } from '../../src/features/shared/vaults.ts';
import { behavesLikeAVault } from '../conformance/behaves-like-a-vault.ts';
import { stopProcess, waitForServer } from '../support/emulators/versitygw.ts';

const cache = process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache/ledgerhold');
const KEY = randomBytes(32).toString('base64');

// Google's SDK must never look for a metadata service from a test.
process.env['METADATA_SERVER_DETECTION'] = 'none';
process.env['GCE_METADATA_HOST'] = '127.0.0.1:1';

interface Server {
  readonly program: string;
  readonly args: (port: number, folder: string) => string[];
  readonly env: Record<string, string>;
  readonly createBucket: (endpoint: string) => Promise<VaultLocation>;
}

const SERVERS: Record<string, Server> = {
  MinIO: {
    program: 'conda-servers/bin/minio',
    args: (port, folder) => ['server', '--quiet', '--address', `127.0.0.1:${port}`, folder],
    env: { MINIO_ROOT_USER: 'acme', MINIO_ROOT_PASSWORD: KEY, MINIO_UPDATE: 'off', MINIO_BROWSER: 'off' },
    async createBucket(endpoint) {
      const region = 'us-east-1';
      const client = createS3Client({ endpoint, region, credentials: { accessKeyId: 'acme', secretAccessKey: KEY } });
      await client.send(new CreateBucketCommand({ Bucket: 'backups' }));
      const credentials = { accessKeyId: { env: 'USER' }, secretAccessKey: { env: 'KEY' } };
      return { s3: { bucket: 'backups', region, endpoint, credentials } };
    },
  },
  'fake-gcs-server': {
    program: 'bin/fake-gcs-server',
    args: (port) =>
      `-backend memory -scheme http -host 127.0.0.1 -port ${port} -external-url http://127.0.0.1:${port}`.split(' '),
    env: {},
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
    env: { AZURITE_ACCOUNTS: `acme:${KEY}` },
    async createBucket(server) {
      const endpoint = `${server}/acme`;
      await new BlobServiceClient(endpoint, new StorageSharedKeyCredential('acme', KEY)).createContainer('backups');
      return {
        azure: { account: 'acme', container: 'backups', endpoint, credentials: { accountKey: { env: 'KEY' } } },
      };
    },
  },
};

const open = (location: VaultLocation, key = KEY) => {
  const unused = () => Promise.reject(new Error('not used'));
  return openStore(location, {
    path: String,
    secrets: { env: { USER: 'acme', KEY: key }, readFile: unused, secretsManager: unused },
  });
};

for (const [name, { program, args, env, createBucket }] of Object.entries(SERVERS)) {
  const binary = join(cache, program);
  (existsSync(binary) ? describe : describe.skip)(`${name} (scripts/install-*.sh installs it)`, () => {
    behavesLikeAVault(name, async () => {
      const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-store-'));
      const [port = 0] = await reserveFreePorts(1);
      const server = spawn(binary, args(port, folder), {
        cwd: folder,
        stdio: 'ignore',
        env: { ...env, HOME: folder, PATH: process.env['PATH'] },
      });
      const cleanup = async () => {
        await stopProcess(server);
        await rm(folder, { recursive: true });
      };
      const endpoint = `http://127.0.0.1:${port}`;
      await waitForServer(server, endpoint, cleanup);
      try {
        const location = await createBucket(endpoint);
        const store = await open(location);
        expect(await store.probe(true)).toBe(true);
        // fake-gcs-server checks no credentials.
        if (location.gcs === undefined)
          await expect((await open(location, btoa('wrong'))).probe(false)).rejects.toMatchObject({
            name: 'VaultUnavailable',
          });
        return { ...store, cleanup };
      } catch (error) {
        await cleanup();
        throw error;
      }
    });
  });
}
