import { type _Object, ListObjectsV2Command } from '@aws-sdk/client-s3';
import type { StoredObject } from '#core/vault.ts';
import { isValidKey } from '#vault/layout/keys.ts';
import { getListPrefix, getObjectParams, type S3Bucket } from './bucket.ts';
import { getListedColdness, WITH_RESTORE_STATUS } from './cold.ts';
import { awaitS3AndTranslateErrors } from './errors.ts';

/** Uses a listing instead of HeadObject, which cannot distinguish a missing object from a missing bucket. */
export async function statObject(bucket: S3Bucket, key: string): Promise<StoredObject | undefined> {
  const { Bucket, Key, ...owner } = getObjectParams(bucket, key);
  const request = { Bucket, ...owner, ...WITH_RESTORE_STATUS, Prefix: Key, MaxKeys: 1 };
  const response = bucket.client.send(new ListObjectsV2Command(request));
  const { Contents: [first] = [] } = await awaitS3AndTranslateErrors(bucket, response);
  return first?.Key === Key ? toStoredObject(bucket, first) : undefined;
}

const PAGE_SIZE = 1000;

export async function* listObjects(
  bucket: S3Bucket,
  prefix: string,
  startAfter = '',
  expected = PAGE_SIZE,
): AsyncGenerator<StoredObject> {
  const request = {
    ...bucket.at,
    Prefix: getListPrefix(bucket, prefix),
    ...WITH_RESTORE_STATUS,
    ...(startAfter === '' ? {} : { StartAfter: bucket.prefix + startAfter }),
  };
  let next: string | undefined;
  do {
    const page = {
      ...request,
      ...(next === undefined ? expected < PAGE_SIZE && { MaxKeys: expected } : { ContinuationToken: next }),
    };
    const { Contents = [], NextContinuationToken } = await awaitS3AndTranslateErrors(
      bucket,
      bucket.client.send(new ListObjectsV2Command(page)),
    );
    // Skips keys that we never write, such as a console's `folder/`.
    yield* Contents.map((object) => toStoredObject(bucket, object)).filter(({ key }) => isValidKey(key));
    next = NextContinuationToken;
  } while (next !== undefined);
}

/** A missing size or date becomes NaN, so that every comparison with it fails. `id`: that of a noncurrent version. */
export function toStoredObject(bucket: S3Bucket, listed: _Object, id?: string): StoredObject {
  const { Key = '', Size = Number.NaN, LastModified = new Date(Number.NaN) } = listed;
  const key = Key.slice(bucket.prefix.length);

  return { key, size: Size, modifiedAt: LastModified, ...getListedColdness(bucket, { key, id }, listed) };
}
