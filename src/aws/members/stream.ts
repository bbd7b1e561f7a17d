import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { CreateMultipartUploadCommand, PutObjectCommand, UploadPartCommand } from '@aws-sdk/client-s3';
import { createChangedObjectError, type Deliverable, type Stored } from '#core/members/delivery.ts';
import { withContentSha256 } from '../s3/content-sha256.ts';
import { getHttpStatus } from '../s3/errors.ts';
import { type UploadedPart, uploadBodyParts } from '../s3/multipart.ts';
import { MAX_PARTS } from '../s3/part-sizes.ts';
import {
  getNewMemberObjectParams,
  type MemberBucket,
  type PutRequest,
  parseWriteResponse,
  toBase64Digest,
} from './bucket.ts';
import { withS3Retry } from './errors.ts';
import { completeUploadIfKeyAbsent, withMultipartUpload } from './upload.ts';

export type Body = () => AsyncIterable<Uint8Array>;

const MEBIBYTE = 1024 * 1024;
/** S3 accepts 5 GiB in one request, but after a broken connection the whole request must be sent again. */
export const MAX_SINGLE_PUT_BYTES = 1024 * MEBIBYTE;
const PART_BYTES = 16 * MEBIBYTE;

/**
 * Writes an object unless its key exists, in which case the outcome is `there`. That includes our own single-request
 * write whose response was lost; only multipart uploads can detect that case. Rejects with S3's or the body's errors.
 */
export async function uploadIfAbsent(target: MemberBucket, request: PutRequest, body: Body): Promise<Stored> {
  if (request.item.asClaim === true || request.item.size > target.partsFrom)
    return uploadInParts(target, request, body);
  try {
    return await withS3Retry(target, request.signal, (attempt) => uploadInOneRequest(target, request, body, attempt));
  } catch (error) {
    if (getHttpStatus(error) === 412) return { outcome: 'there' };
    throw error;
  }
}

/**
 * Streams the body in one request. The signature and the checksum both carry the sealed digest, so S3 rejects a
 * different or truncated body. We also hash the body ourselves for servers that may not check it, and on retries, to
 * find out whether the connection or the body is at fault.
 */
async function uploadInOneRequest(
  target: MemberBucket,
  { item, signal, isCanary }: PutRequest,
  body: Body,
  attempt: number,
): Promise<Stored> {
  const uploadAbortController = new AbortController();
  let bodySent = false;
  async function* streamVerifiedBody(): AsyncGenerator<Uint8Array> {
    try {
      yield* verifyBodyStream(item, body(), attempt > 1 || target.otherServer === true);
      bodySent = true;
    } catch (error) {
      uploadAbortController.abort(error);
      throw error;
    }
  }
  // Once the last byte is sent, an abort is ignored: only S3's response shows whether the object was written.
  const abortUnlessBodySent = () => (bodySent && isCanary !== true) || uploadAbortController.abort(signal.reason);
  signal.addEventListener('abort', abortUnlessBodySent, { once: true });
  const stream = Readable.from(streamVerifiedBody());
  // Only prevents an unhandled `error` event: body errors reach the caller by aborting the upload request.
  stream.on('error', () => {});
  try {
    const object = {
      ...getNewMemberObjectParams(target, item.key),
      ChecksumSHA256: toBase64Digest(item),
      IfNoneMatch: '*',
    };
    const command = withContentSha256(
      new PutObjectCommand({ ...object, Body: stream, ContentLength: item.size }),
      item.sha256,
    );
    return parseWriteResponse(
      target,
      await target.client.send(command, { abortSignal: uploadAbortController.signal }),
      item,
    );
  } catch (error) {
    throw uploadAbortController.signal.aborted ? uploadAbortController.signal.reason : error;
  } finally {
    signal.removeEventListener('abort', abortUnlessBodySent);
    stream.destroy();
  }
}

/** Yields the body, and throws if it has another size or digest than the sealed one. */
async function* verifyBodyStream(
  item: Deliverable,
  body: AsyncIterable<Uint8Array>,
  shouldHash: boolean,
): AsyncGenerator<Uint8Array> {
  const hash = shouldHash ? createHash('sha256') : undefined;
  let size = 0;
  let held: Uint8Array | undefined;
  for await (const chunk of body) {
    size += chunk.length;
    if (size > item.size) throw createChangedObjectError(item);
    hash?.update(chunk);
    // Hold back the last chunk until the check has passed: without it, S3 creates no object.
    if (held !== undefined) yield held;
    held = chunk;
  }
  if (size !== item.size || (hash !== undefined && hash.digest('hex') !== item.sha256))
    throw createChangedObjectError(item);
  if (held !== undefined) yield held;
}

/**
 * Hashes the body while uploading, and completes the upload only if the digest matches. S3 cannot compute a SHA-256
 * across parts, so it checks their CRC-32.
 */
async function uploadInParts(target: MemberBucket, { item, signal }: PutRequest, body: Body): Promise<Stored> {
  const length = Math.min(item.size, Math.max(PART_BYTES, Math.ceil(item.size / MAX_PARTS)));
  const begin = new CreateMultipartUploadCommand({
    ...getNewMemberObjectParams(target, item.key),
    ChecksumAlgorithm: 'CRC32',
    ...FULL_OBJECT_CHECKSUM,
  });
  return withMultipartUpload(target, begin, signal, async (upload) => {
    const uploadPartWithRetry = (part: UploadedPart, stopSignal: AbortSignal, sha256: string) => {
      const request = withContentSha256(new UploadPartCommand({ ...upload.at, ...part }), sha256);
      return withS3Retry(target, stopSignal, () => target.client.send(request, { abortSignal: stopSignal }));
    };
    const { Parts, ChecksumCRC32 } = await uploadBodyParts(
      verifyBodyStream(item, body(), true),
      () => length,
      signal,
      uploadPartWithRetry,
    );
    // An item with `asClaim` is one part, verified on upload. It gets no full-object CRC: some servers reject that.
    return completeUploadIfKeyAbsent(
      target,
      upload,
      Parts,
      item.asClaim === true ? FULL_OBJECT_CHECKSUM : { ChecksumCRC32, ...FULL_OBJECT_CHECKSUM },
    );
  });
}

const FULL_OBJECT_CHECKSUM = { ChecksumType: 'FULL_OBJECT' } as const;
