import type { Readable } from 'node:stream';
import { types } from 'node:util';
import { crc32 } from 'node:zlib';
import { GetObjectCommand, HeadObjectCommand } from '@aws-sdk/client-s3';
import { type ByteRange, NoSuchKey, type ReadOptions } from '#core/vault.ts';
import { createIncompleteReadError } from '#vault/transfer/object-reader.ts';
import { destroyOnAbort, isWholeObject, type RangeRequest, type RangeSource } from '#vault/transfer/range-source.ts';
import { readInOneRequest, readInRanges } from '#vault/transfer/read-ranges.ts';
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

  const seen: { responses: number; etag?: string | undefined } = { responses: 0 };
  const open: RangeSource['open'] = async (request) => {
    const response = await source.open(request);
    if (typeof response === 'string') return response;

    seen.responses += 1;
    seen.etag ??= response.version;
    return response;
  };

  let crc = 0;
  for await (const chunk of readInRanges({ ...source, open }, undefined, options)) {
    crc = crc32(chunk, crc);
    yield chunk;
  }

  const isAssembled = seen.responses > 1 && seen.etag !== undefined;
  if (isAssembled) await assertStoredCrc32(bucket, key, { id, etag: seen.etag }, crc);
}

/** Asks for no range, because some servers send their checksum only then. */
export const readDocument = (bucket: S3Bucket, key: string): AsyncIterable<Uint8Array> =>
  readInOneRequest(createRangeSource(bucket, key, {}));

const createRangeSource = (bucket: S3Bucket, key: string, selector: VersionSelector): RangeSource => ({
  url: bucket.url,
  key,
  fallback: bucket.rangeFallback,
  mayCredentialsExpire: bucket.mayCredentialsExpire,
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

/** A proxy may weaken an ETag, and some servers list it without its quotes. */
function areEtagsDifferent(...etags: readonly (string | undefined)[]): boolean {
  const values = etags.flatMap((etag) => etag?.replaceAll(/^W\/|"/g, '') ?? []);
  return new Set(values).size > 1;
}

async function openRange(
  bucket: S3Bucket,
  key: string,
  { id, etag }: VersionSelector,
  range: RangeRequest,
): ReturnType<RangeSource['open']> {
  const { from, to, signal } = range;
  // A request for the whole object must pass a proxy that removes If-Match, so its ETag is compared afterwards.
  const isWhole = isWholeObject(range);
  const version = range.version ?? (isWhole ? undefined : etag);
  const request = new GetObjectCommand({
    ...getVersionParams(bucket, key, { id, etag: version }),
    ...(!isWhole && { Range: `bytes=${from}-${to === Infinity ? '' : to - 1}` }),
  });

  try {
    const response = await bucket.client.send(request, { abortSignal: signal });
    // In Node the SDK's body is a stream of buffers; its type also covers browsers.
    const body = response.Body as Readable;
    if (isWhole && areEtagsDifferent(etag, response.ETag)) {
      body.destroy();
      return 'replaced';
    }

    return {
      body: destroyOnAbort(body, signal),
      status: getHttpStatus(response),
      contentRange: response.ContentRange,
      contentLength: response.ContentLength,
      version: response.ETag,
    };
  } catch (error) {
    if (hasErrorName(error, 'NoSuchKey', 'NoSuchVersion')) throw new NoSuchKey(key, { cause: error });
    if (isColdRefusal(error)) throw await createColdError(bucket, { key, id }, error);
    // The status 416 alone may come from a proxy that refuses all ranges.
    if (hasErrorName(error, 'InvalidRange')) return 'past-end';

    // A proxy may rewrite the ETag of a response, but not that in a listing.
    const isListedVersion = range.version === undefined && version !== undefined;
    if (isListedVersion && getHttpStatus(error) === 412) return 'replaced';
    throw translateS3Error(bucket, error, id === undefined ? undefined : 's3:GetObjectVersion');
  }
}

/**
 * S3 sends no checksum with a part of an object. Without this comparison, bytes that were corrupted in transit would be
 * reported as damage in the vault. If S3 does not tell its checksum, the caller's digest still detects them.
 */
async function assertStoredCrc32(bucket: S3Bucket, key: string, version: VersionSelector, crc: number): Promise<void> {
  const request = new HeadObjectCommand({ ...getVersionParams(bucket, key, version), ChecksumMode: 'ENABLED' });
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller’s digest checks the bytes
  const head = await bucket.client.send(request).catch(() => undefined);
  const stored = head?.ChecksumType === 'FULL_OBJECT' ? head.ChecksumCRC32 : undefined;

  if (stored !== undefined && stored !== encodeCrc32AsBase64(crc))
    throw createIncompleteReadError({ url: bucket.url, key }, new Error('its CRC-32 differs from that of the server'));
}
