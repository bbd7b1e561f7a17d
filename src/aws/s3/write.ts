import { createHash, randomUUID } from 'node:crypto';
import { CompleteMultipartUploadCommand, PutObjectCommand, UploadPartCommand } from '@aws-sdk/client-s3';
import { KeyTaken, type WrittenObject } from '#core/vault.ts';
import { hashStream } from '#io/crypto/hash-stream.ts';
import type { S3Bucket } from './bucket.ts';
import { getNewObjectParams, sendNewObject, tryCommitConditionalWrite } from './commit.ts';
import { withContentSha256 } from './content-sha256.ts';
import { awaitS3AndTranslateErrors } from './errors.ts';
import {
  abortUploadIgnoringErrors,
  beginUploadIfKeyAbsent,
  getCompleteUploadParams,
  type Upload,
  type UploadedPart,
  uploadBodyParts,
} from './multipart.ts';

/** Writes an object once, in one request. Resolves to false if the key is taken. `digest`: SHA-256 of `body`. */
export async function putObjectOnce(
  bucket: S3Bucket,
  key: string,
  body: Uint8Array,
  digest = computeSha256(body),
): Promise<boolean> {
  const writeId = randomUUID();
  const params = await getNewObjectParams(bucket, key, writeId);
  const content = {
    Body: body,
    IfNoneMatch: '*',
    // S3 verifies the same SHA-256 that the manifest records.
    ChecksumSHA256: digest.toString('base64'),
  };
  const put = (object: typeof params) =>
    bucket.client.send(withContentSha256(new PutObjectCommand({ ...object, ...content }), digest.toString('hex')));
  return tryCommitConditionalWrite(bucket, key, writeId, () => sendNewObject(bucket, params, put));
}

/** Writes an object once, in bounded memory: in one request if it is small, else in parts. */
export async function streamObjectOnce(
  bucket: S3Bucket,
  key: string,
  body: AsyncIterable<Uint8Array>,
  aborted: AbortSignal = AbortSignal.any([]),
): Promise<WrittenObject> {
  const writeId = randomUUID();
  const hashed = hashStream(body);
  let small: Uint8Array = new Uint8Array();
  let upload: Promise<Upload> | undefined;
  let committed = false;
  const handlePart = async (part: UploadedPart, signal: AbortSignal, partSha256: string) => {
    // Only the last part can be undersized, so an undersized first part is the whole body.
    if (part.PartNumber === 1 && part.Body.length < bucket.partSize(0)) {
      small = part.Body;
      return {};
    }
    upload ??= beginUploadIfKeyAbsent(bucket, key, writeId, signal);
    const request = withContentSha256(new UploadPartCommand({ ...(await upload), ...part }), partSha256);
    return awaitS3AndTranslateErrors(bucket, bucket.client.send(request, { abortSignal: signal }), signal);
  };
  try {
    const sent = await uploadBodyParts(hashed.bytes, bucket.partSize, aborted, handlePart);
    const sha256 = hashed.getDigest();
    if (upload === undefined) committed = await putObjectOnce(bucket, key, small, Buffer.from(sha256, 'hex'));
    else {
      const complete = new CompleteMultipartUploadCommand(getCompleteUploadParams(await upload, sent));
      committed = await tryCommitConditionalWrite(bucket, key, writeId, () => bucket.client.send(complete));
    }
    if (!committed) throw new KeyTaken(key);
    return { key, size: sent.size, sha256 };
  } finally {
    if (!committed) await upload?.then((begun) => abortUploadIgnoringErrors(bucket, begun)).catch(() => {});
  }
}

const computeSha256 = (bytes: Uint8Array): Buffer => createHash('sha256').update(bytes).digest();
