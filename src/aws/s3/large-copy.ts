import { createHash, randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { CompleteMultipartUploadCommand, HeadObjectCommand, UploadPartCopyCommand } from '@aws-sdk/client-s3';
import pLimit from 'p-limit';
import { KeyTaken, NoSuchKey } from '../../core/vault.ts';
import type { LargeCopy } from '../../vault/copies/copy-object.ts';
import { allOrNone } from '../all-or-none.ts';
import { atKey, type CopySource, copyPartFrom, type S3Bucket, type S3VaultOptions, s3Bucket } from './bucket.ts';
import { commit } from './commit.ts';
import { isCalled, onS3, unlessS3 } from './errors.ts';
import { abandon, base64, begin, completion, type Upload } from './multipart.ts';
import { type Part, partsOf } from './part-sizes.ts';
import { read } from './read.ts';

const PARALLEL = 8;

/** Digests of the bytes that we read. */
interface Digests {
  readonly sha256: string;
  /** In base64, as S3 writes it. */
  readonly crc32: string;
}

/**
 * Lets S3 copy objects from bucket to bucket, in parts. Unlike CopyObject, this is write-once in every Region, and it
 * copies neither tags nor metadata. We read the object once to hash it, and S3 compares the copy with our CRC-32 before
 * it gives the copy its key. The client of `to` must be in its bucket's Region and have the right to read `from`.
 */
export function s3LargeCopy(from: S3VaultOptions, to: S3VaultOptions, partBytes?: number): LargeCopy {
  const [bucket, target] = [s3Bucket(from), s3Bucket(to)];
  return {
    atLeast: target.partSize(0),
    copy: async (key, sha256, signal) => {
      const source = await look(bucket, key);
      return (await copy(source, target, { sha256, partBytes, aborted: signal })) ? source.size : undefined;
    },
  };
}

async function look(bucket: S3Bucket, key: string): Promise<CopySource> {
  const head = bucket.client.send(new HeadObjectCommand(atKey(bucket, key)));
  const found = await unlessS3(bucket, 'NotFound', head);
  if (found === undefined) throw new NoSuchKey(key);
  return { bucket, key, size: found.ContentLength ?? Number.NaN, etag: found.ETag ?? '' };
}

async function digestsOf({ bucket, key }: CopySource, signal: AbortSignal): Promise<Digests> {
  const hash = createHash('sha256');
  let crc = 0;
  for await (const chunk of read(bucket, key)) {
    signal.throwIfAborted();
    hash.update(chunk);
    crc = crc32(chunk, crc);
  }
  return { sha256: hash.digest('hex'), crc32: base64(crc) };
}

interface Terms {
  readonly sha256: string | undefined;
  readonly partBytes: number | undefined;
  readonly aborted: AbortSignal;
}

/** Reads and copies at the same time. Resolves to false, and aborts the copy, if the digest differs. */
async function copy(source: CopySource, target: S3Bucket, { sha256, partBytes, aborted }: Terms): Promise<boolean> {
  const mark = randomUUID();
  const failed = new AbortController();
  const signal = AbortSignal.any([aborted, failed.signal]);
  const upload = await begin(target, source.key, mark, signal);
  let ours = false;
  try {
    const limit = pLimit(PARALLEL);
    const copying = partsOf(source.size, partBytes).map((part) =>
      limit(() => copyPart(source, target, upload, part, signal)),
    );
    const [digests, ...Parts] = await allOrNone([digestsOf(source, signal), ...copying], failed);
    if (sha256 !== undefined && digests.sha256 !== sha256) return false;
    const request = completion(upload, { Parts, size: source.size, ChecksumCRC32: digests.crc32 });
    ours = await commit(target, source.key, mark, () =>
      target.client.send(new CompleteMultipartUploadCommand(request)),
    );
    if (!ours) throw new KeyTaken(source.key);
    return true;
  } finally {
    if (!ours) await abandon(target, upload);
  }
}

async function copyPart(source: CopySource, target: S3Bucket, upload: Upload, part: Part, signal: AbortSignal) {
  signal.throwIfAborted();
  const request = { ...upload, PartNumber: part.number, ...copyPartFrom(source, part) };
  const sent = target.client.send(new UploadPartCopyCommand(request), { abortSignal: signal });
  const answer = sent.catch((error) => {
    throw isCalled(error, 'NoSuchKey') ? new NoSuchKey(source.key, { cause: error }) : error;
  });
  const { CopyPartResult: { ETag, ChecksumCRC32 } = {} } = await onS3(target, answer, signal);
  return { PartNumber: part.number, ETag, ChecksumCRC32 };
}
