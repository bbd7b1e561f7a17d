import { createHash, randomUUID } from 'node:crypto';
import { CompleteMultipartUploadCommand, PutObjectCommand, UploadPartCommand } from '@aws-sdk/client-s3';
import type { Sha256 } from '../../core/names.ts';
import { KeyTaken, type WrittenObject } from '../../core/vault.ts';
import type { S3Bucket } from './bucket.ts';
import { commit, newObject } from './commit.ts';
import { onS3 } from './errors.ts';
import { abandon, begin, completion, type Part, sendParts, type Upload } from './multipart.ts';

/** Writes an object once, in one request. Resolves to false if the key is taken. `digest`: SHA-256 of `body`. */
export function put(bucket: S3Bucket, key: string, body: Uint8Array, digest = sha256(body)): Promise<boolean> {
  const mark = randomUUID();
  const request = {
    ...newObject(bucket, key, mark),
    Body: body,
    IfNoneMatch: '*',
    // S3 checks the digest that manifests name.
    ChecksumSHA256: digest.toString('base64'),
  };
  return commit(bucket, key, mark, () => bucket.client.send(new PutObjectCommand(request)));
}

/** Writes an object once, in bounded memory: in one request if it is small, else in parts. */
export async function store(
  bucket: S3Bucket,
  key: string,
  body: AsyncIterable<Uint8Array>,
  aborted: AbortSignal = AbortSignal.any([]),
): Promise<WrittenObject> {
  const mark = randomUUID();
  const hash = createHash('sha256');
  let small: Uint8Array = new Uint8Array();
  let upload: Promise<Upload> | undefined;
  let ours = false;
  const send = async (part: Part, signal: AbortSignal) => {
    hash.update(part.Body);
    // Only a last part can be shorter, so this is the whole body.
    if (part.PartNumber === 1 && part.Body.length < bucket.partSize(0)) {
      small = part.Body;
      return {};
    }
    upload ??= begin(bucket, key, mark, signal);
    const request = new UploadPartCommand({ ...(await upload), ...part });
    return onS3(bucket, bucket.client.send(request, { abortSignal: signal }), signal);
  };
  try {
    const sent = await sendParts(body, bucket.partSize, aborted, send);
    const digest = hash.digest();
    if (upload === undefined) ours = await put(bucket, key, small, digest);
    else {
      const complete = new CompleteMultipartUploadCommand(completion(await upload, sent));
      ours = await commit(bucket, key, mark, () => bucket.client.send(complete));
    }
    if (!ours) throw new KeyTaken(key);
    return { key, size: sent.size, sha256: digest.toString('hex') as Sha256 };
  } finally {
    if (!ours) await upload?.then((begun) => abandon(bucket, begun)).catch(() => {});
  }
}

const sha256 = (bytes: Uint8Array): Buffer => createHash('sha256').update(bytes).digest();
