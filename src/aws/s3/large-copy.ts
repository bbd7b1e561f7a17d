import { createHash, randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { CompleteMultipartUploadCommand, HeadObjectCommand, UploadPartCopyCommand } from '@aws-sdk/client-s3';
import pLimit from 'p-limit';
import { KeyTaken, NoSuchKey } from '../../core/vault.ts';
import type { LargeCopy } from '../../vault/copies/copy-object.ts';
import { awaitAllOrAbort } from '../await-all.ts';
import {
  type CopySource,
  createS3Bucket,
  getCopySourceParams,
  getObjectParams,
  type S3Bucket,
  type S3VaultOptions,
} from './bucket.ts';
import { commitWrite } from './commit.ts';
import { callS3, callS3IgnoringError, hasErrorName } from './errors.ts';
import { abortUpload, beginUpload, encodeCrc32, getCompleteUploadParams, type Upload } from './multipart.ts';
import { type Part, splitIntoParts } from './part-sizes.ts';
import { readObject } from './read.ts';

const PART_CONCURRENCY = 8;

/** Digests of the bytes that we read. */
interface Digests {
  readonly sha256: string;
  /** In base64, as S3 writes it. */
  readonly crc32: string;
}

/**
 * Copies objects between buckets server-side, in parts. Unlike CopyObject, this is write-once in every Region, and it
 * copies neither tags nor metadata. We read the object once to hash it, and S3 compares the copy with our CRC-32 before
 * completing the upload. The client of `to` must be in its bucket's Region and have permission to read `from`.
 */
export function createS3LargeCopy(from: S3VaultOptions, to: S3VaultOptions, partBytes?: number): LargeCopy {
  const bucket = createS3Bucket(from);
  const target = createS3Bucket(to);
  return {
    atLeast: target.partSize(0),
    copy: async (key, sha256, signal) => {
      const source = await statCopySource(bucket, key);
      return (await copyAndVerify(source, target, { sha256, partBytes, aborted: signal })) ? source.size : undefined;
    },
  };
}

async function statCopySource(bucket: S3Bucket, key: string): Promise<CopySource> {
  const head = bucket.client.send(new HeadObjectCommand(getObjectParams(bucket, key)));
  const found = await callS3IgnoringError(bucket, 'NotFound', head);
  if (found === undefined) throw new NoSuchKey(key);
  return { bucket, key, size: found.ContentLength ?? Number.NaN, etag: found.ETag ?? '' };
}

async function computeDigests({ bucket, key }: CopySource, signal: AbortSignal): Promise<Digests> {
  const hash = createHash('sha256');
  let crc = 0;
  for await (const chunk of readObject(bucket, key)) {
    signal.throwIfAborted();
    hash.update(chunk);
    crc = crc32(chunk, crc);
  }
  return { sha256: hash.digest('hex'), crc32: encodeCrc32(crc) };
}

interface CopyOptions {
  readonly sha256: string | undefined;
  readonly partBytes: number | undefined;
  readonly aborted: AbortSignal;
}

/** Reads and copies at the same time. Resolves to false, and aborts the copy, if the digest differs. */
async function copyAndVerify(
  source: CopySource,
  target: S3Bucket,
  { sha256, partBytes, aborted }: CopyOptions,
): Promise<boolean> {
  const writeId = randomUUID();
  const failed = new AbortController();
  const signal = AbortSignal.any([aborted, failed.signal]);
  const upload = await beginUpload(target, source.key, writeId, signal);
  let committed = false;
  try {
    const limit = pLimit(PART_CONCURRENCY);
    const copying = splitIntoParts(source.size, partBytes).map((part) =>
      limit(() => copyPart(source, target, upload, part, signal)),
    );
    const [digests, ...Parts] = await awaitAllOrAbort([computeDigests(source, signal), ...copying], failed);
    if (sha256 !== undefined && digests.sha256 !== sha256) return false;
    const request = getCompleteUploadParams(upload, { Parts, size: source.size, ChecksumCRC32: digests.crc32 });
    committed = await commitWrite(target, source.key, writeId, () =>
      target.client.send(new CompleteMultipartUploadCommand(request)),
    );
    if (!committed) throw new KeyTaken(source.key);
    return true;
  } finally {
    if (!committed) await abortUpload(target, upload);
  }
}

async function copyPart(source: CopySource, target: S3Bucket, upload: Upload, part: Part, signal: AbortSignal) {
  signal.throwIfAborted();
  const request = { ...upload, PartNumber: part.number, ...getCopySourceParams(source, part) };
  const sent = target.client.send(new UploadPartCopyCommand(request), { abortSignal: signal });
  const response = sent.catch((error) => {
    throw hasErrorName(error, 'NoSuchKey') ? new NoSuchKey(source.key, { cause: error }) : error;
  });
  const { CopyPartResult: { ETag, ChecksumCRC32 } = {} } = await callS3(target, response, signal);
  return { PartNumber: part.number, ETag, ChecksumCRC32 };
}
