import { crc32 } from 'node:zlib';
import { AbortMultipartUploadCommand, type CompletedPart, CreateMultipartUploadCommand } from '@aws-sdk/client-s3';
import { KeyTaken } from '../../core/vault.ts';
import { blocks } from '../../vault/blocks.ts';
import { atKey, type S3Bucket } from './bucket.ts';
import { newObject } from './commit.ts';
import { onS3 } from './errors.ts';
import { stat } from './read.ts';

/** Two parts keep the line busy while the next one fills. So three parts are in memory. */
const PARALLEL = 2;

/** Parameters of the call that sends a part. */
export interface Part {
  readonly PartNumber: number;
  readonly ChecksumCRC32: string;
  readonly Body: Buffer;
}

/** What S3 must have received. CRC-32 is what it can compute over all parts, and Node computes fast. */
export interface SentParts {
  readonly Parts: CompletedPart[];
  readonly size: number;
  readonly ChecksumCRC32: string;
}

/**
 * Sends a body in parts, in bounded memory. Rejects with the first error of `send`, or the reason of `aborted`. This is not
 * `@aws-sdk/lib-storage`, because its parts do not grow with a body of unknown size, and because it completes an upload
 * without the checksum of the whole.
 */
export async function sendParts(
  body: AsyncIterable<Uint8Array>,
  partSize: (index: number) => number,
  aborted: AbortSignal,
  send: (part: Part, signal: AbortSignal) => Promise<{ readonly ETag?: string | undefined }>,
): Promise<SentParts> {
  const failed = new AbortController();
  const signal = AbortSignal.any([aborted, failed.signal]);
  const sending = new Set<Promise<void>>();
  const free: Buffer[] = [];
  const bufferFor = (index: number): Buffer => {
    const buffer = free.pop();
    return buffer?.length === partSize(index) ? buffer : Buffer.allocUnsafeSlow(partSize(index));
  };
  const Parts: CompletedPart[] = [];
  let [size, crc] = [0, 0];
  try {
    for await (const Body of blocks(body, bufferFor, signal)) {
      while (sending.size === PARALLEL) await Promise.race(sending);
      signal.throwIfAborted();
      const part = { PartNumber: Parts.length + 1, ChecksumCRC32: base64(crc32(Body)) };
      const completed: CompletedPart = part;
      Parts.push(completed);
      size += Body.length;
      crc = crc32(Body, crc);
      const task: Promise<void> = send({ ...part, Body }, signal)
        .then(({ ETag }) => {
          completed.ETag = ETag;
          free.push(Body);
        })
        .catch((error) => failed.abort(error))
        .finally(() => sending.delete(task));
      sending.add(task);
    }
    await Promise.all(sending);
    signal.throwIfAborted();
    return { Parts, size, ChecksumCRC32: base64(crc) };
  } finally {
    failed.abort();
    await Promise.all(sending);
  }
}

/** Parameters of every call about one upload. */
export type Upload = ReturnType<typeof atKey> & { readonly UploadId: string | undefined };

/** Throws `KeyTaken` if it is already known. */
export async function begin(bucket: S3Bucket, key: string, mark: string, signal: AbortSignal): Promise<Upload> {
  if ((await stat(bucket, key)) !== undefined) throw new KeyTaken(key);
  const request = { ...newObject(bucket, key, mark), ChecksumAlgorithm: 'CRC32', ChecksumType: 'FULL_OBJECT' } as const;
  const answer = bucket.client.send(new CreateMultipartUploadCommand(request), { abortSignal: signal });
  const { UploadId } = await onS3(bucket, answer, signal);
  return { ...atKey(bucket, key), UploadId };
}

/** Parameters of the call that gives an upload its key. */
export const completion = (upload: Upload, { Parts, size, ChecksumCRC32 }: SentParts) => ({
  ...upload,
  IfNoneMatch: '*',
  MultipartUpload: { Parts },
  MpuObjectSize: size,
  ChecksumType: 'FULL_OBJECT' as const,
  ChecksumCRC32,
});

/** Takes an upload back. If that fails, a sweep does it later: the caller must hear why the upload ended. */
export async function abandon(bucket: S3Bucket, upload: Upload): Promise<void> {
  await bucket.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
}

export function base64(crc: number): string {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(crc);
  return bytes.toString('base64');
}
