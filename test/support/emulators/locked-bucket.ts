import { readFile } from 'node:fs/promises';
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  ListObjectVersionsCommand,
  PutObjectCommand,
  type S3Client,
} from '@aws-sdk/client-s3';
import { createS3Client } from '#aws/s3/client.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { S3Settings } from '#stores/s3/kind.ts';
import { isInstalled, startStoreServer } from './stores.ts';
import { findVersitygw, startVersitygw } from './versitygw.ts';

export interface LockingServer {
  readonly client: S3Client;
  readonly endpoint: string;
  /** The server's only login, as the environment of the AWS SDK. */
  readonly env: Readonly<Record<'AWS_ACCESS_KEY_ID' | 'AWS_SECRET_ACCESS_KEY', string>>;
  createBucket(bucket: string, hasObjectLock?: boolean): Promise<Omit<S3Settings, 'objectLock'>>;
  /** Deletes one half of the keys, and overwrites the other. */
  hideAll(bucket: string, keys: readonly string[]): Promise<void>;
  /** Deletes every version that the server lets go, and then hides all keys. */
  wreck(bucket: string): Promise<{ readonly refused: number }>;
  stop(): Promise<void>;
}

export const LOCKING_SERVERS = ['MinIO', 'versitygw'] as const;
type ServerName = (typeof LOCKING_SERVERS)[number];

export const isLockingServerInstalled = (name: ServerName): boolean =>
  name === 'MinIO' ? isInstalled(name) : findVersitygw() !== undefined;

async function startServer(name: ServerName) {
  if (name === 'versitygw') {
    const { credentials, ...server } = await startVersitygw(findVersitygw() ?? '', { versions: true });
    return { ...server, login: credentials, credentials: undefined };
  }
  const { location, stop } = await startStoreServer(name);
  const { endpoint = '', region, credentials } = location.s3 ?? {};
  const secretAccessKey = (await readFile(credentials?.secretAccessKey.file ?? '', 'utf8')).trim();
  return { endpoint, region, stop, login: { accessKeyId: 'acme', secretAccessKey }, credentials };
}

/** Starts the server on loopback. Only MinIO's buckets have `credentials`; the others need `env`. */
export async function startLockingServer(name: ServerName = 'MinIO'): Promise<LockingServer> {
  const { endpoint, region, stop, login, credentials } = await startServer(name);
  const client = createS3Client({ endpoint, region, credentials: login });
  async function* listVersions(Bucket: string) {
    for (let position = {}; ;) {
      const page = await client.send(new ListObjectVersionsCommand({ Bucket, ...position }));
      yield* [...(page.Versions ?? []), ...(page.DeleteMarkers ?? [])];
      if (page.IsTruncated !== true) return;
      position = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
    }
  }
  const hideAll = async (Bucket: string, keys: readonly string[]): Promise<void> => {
    await mapConcurrent(keys.entries(), async ([index, Key]) => {
      // Forks are not locked. Without a trace of one, the audit reports what it has set aside as lost.
      const isDeleted = index % 2 === 0 && !Key.startsWith('forks/');
      if (isDeleted) await client.send(new DeleteObjectCommand({ Bucket, Key }));
      else await client.send(new PutObjectCommand({ Bucket, Key, Body: 'pay us' }));
    });
  };
  return {
    hideAll,
    client,
    endpoint,
    stop,
    env: { AWS_ACCESS_KEY_ID: login.accessKeyId, AWS_SECRET_ACCESS_KEY: login.secretAccessKey },
    async createBucket(bucket, hasObjectLock = true) {
      await client.send(new CreateBucketCommand({ Bucket: bucket, ObjectLockEnabledForBucket: hasObjectLock }));
      return { bucket, region, endpoint, credentials };
    },
    async wreck(Bucket) {
      const versions = await Array.fromAsync(listVersions(Bucket));
      const isRefused = await mapConcurrent(versions, ({ Key, VersionId }) =>
        client.send(new DeleteObjectCommand({ Bucket, Key, VersionId, BypassGovernanceRetention: true })).then(
          () => false,
          () => true,
        ),
      );
      await hideAll(Bucket, [...new Set(versions.map(({ Key = '' }) => Key))]);
      return { refused: isRefused.filter(Boolean).length };
    },
  };
}
