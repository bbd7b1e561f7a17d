import { AbortMultipartUploadCommand, type CompletedPart, CreateMultipartUploadCommand } from '@aws-sdk/client-s3';
import { KeyTaken } from '#core/vault.ts';
import { hashPart } from '#io/crypto/hash-stream.ts';
import { uploadParts } from '#vault/transfer/upload-parts.ts';
import { getObjectParams, type S3Bucket } from './bucket.ts';
import { getNewObjectParams, sendNewObject } from './commit.ts';
import { translateUploadError } from './encryption.ts';
import { statObject } from './read.ts';

/** Parameters of the call that sends a part. */
export interface UploadedPart {
  readonly PartNumber: number;
  readonly ChecksumCRC32: string;
  readonly Body: Buffer;
}

/** What S3 must have received. CRC-32 is used because S3 can compute it across parts and it is fast in Node. */
export interface SentParts {
  readonly Parts: CompletedPart[];
  readonly size: number;
  readonly ChecksumCRC32: string;
}

/**
 * Uploads a body in parts, in bounded memory. Rejects with the first error of `send`, or the reason of `aborted`.
 * `@aws-sdk/lib-storage` is not used, because it does not grow the part size for a body of unknown length, and because
 * it completes uploads without a full-object checksum.
 */
export async function uploadBodyParts(
  body: AsyncIterable<Uint8Array>,
  partSize: (index: number) => number,
  aborted: AbortSignal,
  uploadPart: (
    part: UploadedPart,
    signal: AbortSignal,
    sha256: string,
  ) => Promise<{ readonly ETag?: string | undefined }>,
): Promise<SentParts> {
  const Parts: CompletedPart[] = [];
  let size = 0;
  let lastChecksums = Promise.resolve({ totalCrc32: 0 });

  async function sendPart(Body: Buffer, signal: AbortSignal): Promise<void> {
    const PartNumber = Parts.length + 1;
    const completed: CompletedPart = { PartNumber };
    Parts.push(completed);
    size += Body.length;

    const checksums = lastChecksums.then(({ totalCrc32 }) => hashPart(Body, totalCrc32));
    lastChecksums = checksums;
    const { sha256, crc32 } = await checksums;
    signal.throwIfAborted();

    const ChecksumCRC32 = encodeCrc32AsBase64(crc32);
    completed.ChecksumCRC32 = ChecksumCRC32;
    completed.ETag = (await uploadPart({ PartNumber, ChecksumCRC32, Body }, signal, sha256)).ETag;
  }

  await uploadParts(body, { partSize, sendPart, signal: aborted });
  return { Parts, size, ChecksumCRC32: encodeCrc32AsBase64((await lastChecksums).totalCrc32) };
}

/** Parameters of every call about one upload. */
export type Upload = ReturnType<typeof getObjectParams> & { readonly UploadId: string | undefined };

/** Starts a multipart upload. Throws `KeyTaken` if the key already exists. */
export async function beginUploadIfKeyAbsent(
  bucket: S3Bucket,
  key: string,
  writeId: string,
  signal: AbortSignal,
): Promise<Upload> {
  if ((await statObject(bucket, key)) !== undefined) throw new KeyTaken(key);
  return beginUpload(bucket, key, writeId, signal);
}

export async function beginUpload(
  bucket: S3Bucket,
  key: string,
  writeId: string,
  signal: AbortSignal,
): Promise<Upload> {
  const checksum = { ChecksumAlgorithm: 'CRC32', ChecksumType: 'FULL_OBJECT' } as const;
  const response = sendNewObject(bucket, await getNewObjectParams(bucket, key, writeId), (object) =>
    bucket.client.send(new CreateMultipartUploadCommand({ ...object, ...checksum }), { abortSignal: signal }),
  );
  const { UploadId } = await response.catch((error: unknown) => {
    signal.throwIfAborted();
    throw translateUploadError(bucket, error);
  });
  return { ...getObjectParams(bucket, key), UploadId };
}

/** Parameters for a CompleteMultipartUpload that succeeds only if the key is free. */
export const getCompleteUploadParams = (upload: Upload, { Parts, size, ChecksumCRC32 }: SentParts) => ({
  ...upload,
  IfNoneMatch: '*',
  MultipartUpload: { Parts },
  MpuObjectSize: size,
  ChecksumType: 'FULL_OBJECT' as const,
  ChecksumCRC32,
});

/** Ignores errors, so that the caller reports the original failure. A later sweep removes a leftover upload. */
export async function abortUploadIgnoringErrors(bucket: S3Bucket, upload: Upload): Promise<void> {
  await bucket.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
}

export function encodeCrc32AsBase64(crc: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(crc);
  return bytes.toString('base64');
}
