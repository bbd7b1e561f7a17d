import { types } from 'node:util';
import { type _Object, GetObjectCommand, ListObjectsV2Command } from '@aws-sdk/client-s3';
import { type ByteRange, NoSuchKey, type StoredObject, VaultUnavailable } from '../../core/vault.ts';
import { awaitEachAnswer, trackOutage } from '../../io/outages.ts';
import { assertValidByteRange } from '../../vault/get-small.ts';
import { isValidKey } from '../../vault/keys.ts';
import { getListPrefix, getObjectParams, type S3Bucket } from './bucket.ts';
import { awaitS3AndTranslateErrors, hasErrorName, translateS3Error } from './errors.ts';

/** A broken stream is resumed at its last offset. This many attempts without a new byte are an outage. */
const MAX_STALLED_ATTEMPTS = 3;

/** Selects a version by its id, or requires that the current one has this ETag. */
interface VersionSelector {
  readonly id?: string | undefined;
  readonly etag?: string | undefined;
}

export async function* readObject(
  bucket: S3Bucket,
  key: string,
  range?: ByteRange,
  { id, etag }: VersionSelector = {},
): AsyncGenerator<Uint8Array> {
  if (range !== undefined) assertValidByteRange(range);
  const start = range?.start ?? 0;
  let from = start;
  let cause: unknown;
  const outage = trackOutage(bucket.url);
  for (let stalledAttempts = 0; ; stalledAttempts += 1) {
    if (stalledAttempts >= MAX_STALLED_ATTEMPTS)
      await outage.waitOrThrow(createIncompleteReadError(bucket, key, cause));
    const opened = await openObjectRange(bucket, key, from, range?.end, { id, etag });
    if (opened === undefined) return;
    etag = opened.etag;
    const end = from + opened.length;
    try {
      for await (const chunk of awaitEachAnswer(opened.body)) {
        outage.noteProgress();
        from += chunk.length;
        stalledAttempts = 0;
        yield chunk;
      }
      if (from === end) return;
    } catch (error) {
      cause = error;
      if (from > start && !isConnectionError(error)) break;
    }
  }
  throw createIncompleteReadError(bucket, key, cause);
}

/**
 * Whether the connection broke. A plain error means a wrong checksum: bytes that we already passed on may be wrong, so
 * resuming does not help.
 */
const isConnectionError = (error: unknown): boolean =>
  types.isNativeError(error) && ('code' in error || error.name !== 'Error');

/** Opens an inclusive byte range of an object. Returns undefined if the object ends before the range starts. */
async function openObjectRange(
  bucket: S3Bucket,
  key: string,
  firstByte: number,
  lastByte: number | undefined,
  { id, etag }: VersionSelector,
) {
  const isFullObject = firstByte === 0 && lastByte === undefined;
  const request = {
    ...getObjectParams(bucket, key),
    ...(isFullObject ? {} : { Range: `bytes=${firstByte}-${lastByte ?? ''}` }),
    ...(id === undefined ? {} : { VersionId: id }),
    ...(etag === undefined ? {} : { IfMatch: etag }),
  };
  try {
    const { Body, ContentLength = 0, ETag } = await bucket.client.send(new GetObjectCommand(request));
    // In Node the SDK's body is a stream of buffers; its type also covers browsers.
    return { body: Body as unknown as AsyncIterable<Uint8Array>, length: ContentLength, etag: ETag };
  } catch (error) {
    if (hasErrorName(error, 'NoSuchKey', 'NoSuchVersion')) throw new NoSuchKey(key, { cause: error });
    if (hasErrorName(error, 'InvalidRange')) return undefined;
    throw translateS3Error(bucket, error, id === undefined ? undefined : 's3:GetObjectVersion');
  }
}

/** Uses a listing instead of HeadObject, which cannot distinguish a missing object from a missing bucket. */
export async function statObject(bucket: S3Bucket, key: string): Promise<StoredObject | undefined> {
  const { Bucket, Key, ...owner } = getObjectParams(bucket, key);
  const response = bucket.client.send(new ListObjectsV2Command({ Bucket, ...owner, Prefix: Key, MaxKeys: 1 }));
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
    // Says whether an archived object was brought back.
    OptionalObjectAttributes: ['RestoreStatus' as const],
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

/** A missing size or date becomes NaN, so that every comparison with it fails. */
export function toStoredObject(
  bucket: S3Bucket,
  { Key = '', Size = Number.NaN, LastModified = new Date(Number.NaN), StorageClass, RestoreStatus }: _Object,
): StoredObject {
  const isArchived =
    (StorageClass === 'GLACIER' || StorageClass === 'DEEP_ARCHIVE') && RestoreStatus?.RestoreExpiryDate === undefined;
  return {
    key: Key.slice(bucket.prefix.length),
    size: Size,
    modifiedAt: LastModified,
    ...(isArchived && { isArchived }),
  };
}

const createIncompleteReadError = (bucket: S3Bucket, key: string, cause: unknown): VaultUnavailable =>
  new VaultUnavailable(
    `${bucket.url}${key} did not arrive completely: ${types.isNativeError(cause) ? cause.message : 'its stream ended early'}`,
    'Check the network and the memory of this machine; then run again.',
    { cause },
  );
