import { types } from 'node:util';
import { crc32 } from 'node:zlib';
import { GetObjectCommand, HeadObjectCommand } from '@aws-sdk/client-s3';
import { type ByteRange, NoSuchKey, type ReadOptions } from '../../core/vault.ts';
import { createIncompleteReadError } from '../../vault/transfer/object-reader.ts';
import { destroyOnAbort, type RangeRequest, type RangeSource } from '../../vault/transfer/range-source.ts';
import { readInOneRequest, readInRanges } from '../../vault/transfer/read-ranges.ts';
import { getObjectParams, type S3Bucket } from './bucket.ts';
import { createColdError, isColdRefusal } from './cold.ts';
import { getHttpStatus, hasErrorName, translateS3Error } from './errors.ts';
import { encodeCrc32AsBase64 } from './multipart.ts';

/** Selects a version by its id, or requires that the current one has this ETag. */
interface VersionSelector {
  readonly id?: string | undefined;
  readonly etag?: string | undefined;
}

export async function* readObject(
  bucket: S3Bucket,
  key: string,
  range?: ByteRange,
  { id, etag, ...options }: VersionSelector & ReadOptions = {},
): AsyncGenerator<Uint8Array> {
  const source = createRangeSource(bucket, key, { id, etag });
  if (range !== undefined) return yield* readInRanges(source, range, options);

  // Only the requests after the first one name a version.
  let etagOfRanges: string | undefined;
  const open: RangeSource['open'] = (request) => {
    etagOfRanges = request.version;
    return source.open(request);
  };

  let crc = 0;
  for await (const chunk of readInRanges({ ...source, open }, undefined, options)) {
    crc = crc32(chunk, crc);
    yield chunk;
  }

  if (etagOfRanges !== undefined) await assertStoredCrc32(bucket, key, { id, etag: etagOfRanges }, crc);
}

/** Asks for no range, because some servers send their checksum only then. */
export const readDocument = (bucket: S3Bucket, key: string): AsyncIterable<Uint8Array> =>
  readInOneRequest(createRangeSource(bucket, key, {}));

const createRangeSource = (bucket: S3Bucket, key: string, selector: VersionSelector): RangeSource => ({
  url: bucket.url,
  key,
  open: (request) => openRange(bucket, key, selector, request),
  // The SDK reports a wrong checksum as a plain error.
  isCorruption: (error) => !(types.isNativeError(error) && ('code' in error || error.name !== 'Error')),
});

function getVersionParams(bucket: S3Bucket, key: string, { id, etag }: VersionSelector) {
  // A proxy may weaken an ETag, which then never satisfies If-Match.
  const isStrongEtag = etag !== undefined && !etag.startsWith('W/');

  return {
    ...getObjectParams(bucket, key),
    ...(id !== undefined && { VersionId: id }),
    ...(isStrongEtag && { IfMatch: etag }),
  };
}

async function openRange(
  bucket: S3Bucket,
  key: string,
  { id, etag }: VersionSelector,
  range: RangeRequest,
): ReturnType<RangeSource['open']> {
  const { from, to, version = etag, signal } = range;
  const isWholeObject = from === 0 && to === Infinity;
  const request = new GetObjectCommand({
    ...getVersionParams(bucket, key, { id, etag: version }),
    ...(!isWholeObject && { Range: `bytes=${from}-${to === Infinity ? '' : to - 1}` }),
  });

  try {
    const response = await bucket.client.send(request, { abortSignal: signal });
    return {
      // In Node the SDK's body is a stream of buffers; its type also covers browsers.
      body: destroyOnAbort(response.Body as unknown as AsyncIterable<Uint8Array>, signal),
      status: getHttpStatus(response),
      contentRange: response.ContentRange,
      contentLength: response.ContentLength,
      version: response.ETag,
    };
  } catch (error) {
    if (hasErrorName(error, 'NoSuchKey', 'NoSuchVersion')) throw new NoSuchKey(key, { cause: error });
    if (isColdRefusal(error)) throw await createColdError(bucket, { key, id }, error);
    if (hasErrorName(error, 'InvalidRange') || getHttpStatus(error) === 416) return 'past-end';

    // Some servers lack If-Match, and a proxy may rewrite ETags. The reader still compares the ETags of the responses.
    const isConditionRefused = getHttpStatus(error) === 412 || getHttpStatus(error) === 501;
    if (isConditionRefused && range.version !== undefined)
      return openRange(bucket, key, { id }, { ...range, version: undefined });

    if (getHttpStatus(error) === 412) return 'replaced';
    throw translateS3Error(bucket, error, id === undefined ? undefined : 's3:GetObjectVersion');
  }
}

/**
 * S3 sends no checksum with a part of an object. Without this comparison, bytes that were corrupted in transit would be
 * reported as damage in the vault. If S3 does not tell its checksum, the caller's digest still detects them.
 */
async function assertStoredCrc32(bucket: S3Bucket, key: string, version: VersionSelector, crc: number): Promise<void> {
  const request = new HeadObjectCommand({ ...getVersionParams(bucket, key, version), ChecksumMode: 'ENABLED' });
  const head = await bucket.client.send(request).catch(() => undefined);
  const stored = head?.ChecksumType === 'FULL_OBJECT' ? head.ChecksumCRC32 : undefined;

  if (stored !== undefined && stored !== encodeCrc32AsBase64(crc))
    throw createIncompleteReadError({ url: bucket.url, key }, new Error('its CRC-32 differs from that of the server'));
}
