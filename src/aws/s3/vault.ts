import {
  AbortMultipartUploadCommand,
  DeleteObjectCommand,
  ListMultipartUploadsCommand,
  type ListMultipartUploadsCommandOutput as Uploads,
} from '@aws-sdk/client-s3';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import { readSmallObject } from '#vault/access/get-small.ts';
import { createS3BucketContext, getListPrefix, getObjectParams, type S3Bucket, type S3VaultOptions } from './bucket.ts';
import { resolveColdness } from './cold.ts';
import { awaitS3AndTranslateErrors, callS3IgnoringError } from './errors.ts';
import { guessFolders } from './folders.ts';
import { listObjects, statObject } from './read.ts';
import { readDocument, readObject } from './read-object.ts';
import { putObjectOnce, streamObjectOnce } from './write.ts';

export type { ObjectLock, S3VaultOptions } from './bucket.ts';

/** A vault in a bucket or a folder of it, on S3 or a server with S3's conditional writes. */
export function createS3Vault(options: S3VaultOptions): Vault {
  const bucket = createS3BucketContext(options);
  return {
    url: bucket.url,
    putOnce: (key, body) => putObjectOnce(bucket, key, body),
    writeOnce: (key, body, signal) => streamObjectOnce(bucket, key, body, signal),
    get: (key, limit) => readSmallObject((at) => readDocument(bucket, at), key, limit),
    read: (...args) => readObject(bucket, ...args),
    async stat(key) {
      const listed = await statObject(bucket, key);
      return listed && resolveColdness(bucket, listed);
    },
    list: (...args) => listObjects(bucket, ...args),
    guessFolders: (prefix) => guessFolders(bucket, prefix),
  };
}

/** Deletes from the vault. In a versioned bucket a deleted object is only hidden until a lifecycle rule expires it. */
export function createS3Janitor(options: S3VaultOptions): VaultJanitor {
  const bucket = createS3BucketContext(options);
  return {
    remove: (key) => deleteObject(bucket, key),
    sweepUnfinished: (before) => abortStaleUploads(bucket, before),
  };
}

async function deleteObject(bucket: S3Bucket, key: string): Promise<boolean> {
  // HeadObject would require permission to read the object.
  if ((await statObject(bucket, key)) === undefined) return false;
  await awaitS3AndTranslateErrors(bucket, bucket.client.send(new DeleteObjectCommand(getObjectParams(bucket, key))));
  return true;
}

async function abortStaleUploads(bucket: S3Bucket, startedBefore: Date): Promise<number> {
  let swept = 0;
  for await (const { Key, UploadId, Initiated } of listUploads(bucket)) {
    if (Initiated === undefined || Initiated >= startedBefore) continue;
    const abort = bucket.client.send(new AbortMultipartUploadCommand({ ...bucket.at, Key, UploadId }));
    await callS3IgnoringError(bucket, 'NoSuchUpload', abort);
    swept += 1;
  }
  return swept;
}

async function* listUploads(bucket: S3Bucket) {
  let marker: Pick<Uploads, 'KeyMarker' | 'UploadIdMarker'> | undefined = {};
  while (marker !== undefined) {
    const request = { ...bucket.at, Prefix: getListPrefix(bucket, ''), ...marker };
    const page: Uploads = await awaitS3AndTranslateErrors(
      bucket,
      bucket.client.send(new ListMultipartUploadsCommand(request)),
    );
    yield* page.Uploads ?? [];
    const { IsTruncated, NextKeyMarker: KeyMarker, NextUploadIdMarker: UploadIdMarker } = page;
    marker = IsTruncated === true ? { KeyMarker, UploadIdMarker } : undefined;
  }
}
