import { createHash, randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import {
  type CompletedPart,
  CompleteMultipartUploadCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  paginateListParts,
  UploadPartCopyCommand,
} from '@aws-sdk/client-s3';
import { KeyTaken, NoSuchKey } from '#core/vault.ts';
import { mapAbortable } from '#io/async/map-concurrent.ts';
import type { LargeCopy } from '#vault/copies/copy-object.ts';
import {
  type CopySource,
  createS3BucketContext,
  getCopySourceParams,
  getObjectParams,
  type S3Bucket,
  type S3VaultOptions,
} from './bucket.ts';
import { createColdError, isColdRefusal } from './cold.ts';
import { tryCommitConditionalWrite } from './commit.ts';
import { awaitS3AndTranslateErrors, callS3IgnoringError, hasErrorName } from './errors.ts';
import {
  abortUploadIgnoringErrors,
  beginUploadIfKeyAbsent,
  encodeCrc32AsBase64,
  getCompleteUploadParams,
  type Upload,
} from './multipart.ts';
import { type PartRange, splitIntoParts } from './part-sizes.ts';
import { readObject } from './read-object.ts';

const PART_CONCURRENCY = 8;

/** A Lambda reads and hashes this much in about five minutes. */
const MAX_HASHED_BYTES = 16 * 2 ** 30;

interface Digests {
  /** Absent if the object was not read. */
  readonly sha256?: string;
  /** CRC-32 of the whole object, in base64 as in S3's responses. */
  readonly crc32: string;
}

/**
 * Copies objects between buckets server-side, in parts. Unlike CopyObject, this is write-once in every Region, and it
 * copies neither tags nor metadata. We read the object once to hash it, and S3 compares the copy with our CRC-32 before
 * completing the upload. The target's client must be in its bucket's Region and be allowed to read the source.
 *
 * An object above `maxHashedBytes` is not read: its copy is compared with the CRC-32 that S3 has stored with it. If that
 * copy is interrupted, the next call continues it.
 */
export function createS3MultipartCopier(
  sourceOptions: S3VaultOptions,
  targetOptions: S3VaultOptions,
  partBytes?: number,
  maxHashedBytes = MAX_HASHED_BYTES,
): LargeCopy {
  const bucket = createS3BucketContext(sourceOptions);
  const target = createS3BucketContext(targetOptions);
  /** Reads and copies at the same time. Resolves to undefined, and aborts the copy, if the digest differs. */
  const copy: LargeCopy['copy'] = async (key, sha256, aborted) => {
    const source = await statCopySource(bucket, key);
    // With a stored CRC-32 the source is not read, and the copy can be continued.
    const storedCrc32 = source.size > maxHashedBytes ? source.crc32 : undefined;
    const writeId = randomUUID();
    const failed = new AbortController();
    const signal = AbortSignal.any([aborted, failed.signal]);
    const earlier = storedCrc32 === undefined ? undefined : await findUnfinishedUpload(target, key);
    const upload = earlier?.upload ?? (await beginUploadIfKeyAbsent(target, key, writeId, signal));
    let isUploadKept = storedCrc32 !== undefined;
    try {
      const copying = mapAbortable(
        splitIntoParts(source.size, partBytes),
        async (part, _, stop) => earlier?.parts.get(part.number) ?? copyPart(source, target, upload, part, stop),
        PART_CONCURRENCY,
        { signal },
      );
      const reading: Promise<Digests> =
        storedCrc32 === undefined ? computeDigests(source, signal) : Promise.resolve({ crc32: storedCrc32 });
      await Promise.all([reading, copying].map((task) => task.catch((error: unknown) => failed.abort(error))));
      failed.signal.throwIfAborted();
      const [digests, Parts] = await Promise.all([reading, copying]);
      // If these parts do not make the object, no later call can use them either.
      isUploadKept = false;
      if (sha256 !== undefined && (digests.sha256 ?? sha256) !== sha256) return undefined;
      const request = getCompleteUploadParams(upload, { Parts, size: source.size, ChecksumCRC32: digests.crc32 });
      isUploadKept = await tryCommitConditionalWrite(target, key, writeId, () =>
        target.client.send(new CompleteMultipartUploadCommand(request)),
      );
      if (!isUploadKept) throw new KeyTaken(key);
      return source.size;
    } finally {
      if (!isUploadKept) await abortUploadIgnoringErrors(target, upload);
    }
  };
  return { atLeast: target.partSize(0), copy };
}

async function statCopySource(
  bucket: S3Bucket,
  key: string,
): Promise<CopySource & { readonly crc32: string | undefined }> {
  const head = bucket.client.send(new HeadObjectCommand({ ...getObjectParams(bucket, key), ChecksumMode: 'ENABLED' }));
  const found = await callS3IgnoringError(bucket, 'NotFound', head);
  if (found === undefined) throw new NoSuchKey(key);
  const crc = found.ChecksumType === 'FULL_OBJECT' ? found.ChecksumCRC32 : undefined;
  return { bucket, key, size: found.ContentLength ?? Number.NaN, etag: found.ETag ?? '', crc32: crc };
}

async function computeDigests({ bucket, key }: CopySource, signal: AbortSignal): Promise<Digests> {
  const hash = createHash('sha256');
  let crc = 0;
  for await (const chunk of readObject(bucket, key, undefined, { reuseBuffer: true })) {
    signal.throwIfAborted();
    hash.update(chunk);
    crc = crc32(chunk, crc);
  }
  return { sha256: hash.digest('hex'), crc32: encodeCrc32AsBase64(crc) };
}

async function copyPart(source: CopySource, target: S3Bucket, upload: Upload, part: PartRange, signal: AbortSignal) {
  const request = { ...upload, PartNumber: part.number, ...getCopySourceParams(source, part) };
  const sent = target.client.send(new UploadPartCopyCommand(request), { abortSignal: signal });
  const response = sent.catch(async (error) => {
    if (isColdRefusal(error)) throw await createColdError(source.bucket, source, error);
    throw hasErrorName(error, 'NoSuchKey') ? new NoSuchKey(source.key, { cause: error }) : error;
  });
  const { CopyPartResult: { ETag, ChecksumCRC32 } = {} } = await awaitS3AndTranslateErrors(target, response, signal);
  return { PartNumber: part.number, ETag, ChecksumCRC32 };
}

/** An upload that an earlier call has left, with its finished parts by number. */
interface UnfinishedUpload {
  readonly upload: Upload;
  readonly parts: ReadonlyMap<number, CompletedPart>;
}

/** Undefined if there is none, or if the bucket's policy is of an earlier release, which lets nobody list uploads. */
async function findUnfinishedUpload(bucket: S3Bucket, key: string): Promise<UnfinishedUpload | undefined> {
  const object = getObjectParams(bucket, key);
  const listing = bucket.client.send(new ListMultipartUploadsCommand({ ...bucket.at, Prefix: object.Key }));
  const { Uploads = [] } = (await callS3IgnoringError(bucket, 'AccessDenied', listing)) ?? {};
  const UploadId = Uploads.find(({ Key }) => Key === object.Key)?.UploadId;
  if (UploadId === undefined) return undefined;
  const upload = { ...object, UploadId };
  // The paginator changes its input.
  const pages = await awaitS3AndTranslateErrors(
    bucket,
    Array.fromAsync(paginateListParts({ client: bucket.client }, { ...upload })),
  );
  const parts = pages.flatMap(({ Parts = [] }) => Parts);
  return {
    upload,
    parts: new Map(
      parts.map(({ PartNumber = 0, ETag, ChecksumCRC32 }) => [PartNumber, { PartNumber, ETag, ChecksumCRC32 }]),
    ),
  };
}
