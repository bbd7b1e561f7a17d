import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  type CompleteMultipartUploadCommandInput,
  type CreateMultipartUploadCommand,
} from '@aws-sdk/client-s3';
import type { Stored } from '../../core/members/delivery.ts';
import { isCalled, statusOf } from '../s3/errors.ts';
import { encryptionOf, type MemberBucket, written } from './bucket.ts';
import { canHeal, retry } from './errors.ts';

/** A multipart upload in progress. The object is not visible yet. */
export interface Upload {
  /** Parameters that identify the upload in every call. */
  readonly at: { Bucket: string; Key: string; ExpectedBucketOwner: string; UploadId: string | undefined };
  /** The encryption that S3 will apply to the object. */
  readonly encryption: string | undefined;
}

/** Starts an upload, runs `work`, and aborts the upload if `work` fails. Starts over after a 409 write conflict. */
export const uploading = (
  to: MemberBucket,
  begin: CreateMultipartUploadCommand,
  signal: AbortSignal,
  work: (upload: Upload) => Promise<Stored>,
): Promise<Stored> => retry(to, signal, () => uploadOnce(to, begin, signal, work), isRace);

/**
 * "On a 409 failure you should re-initiate the multipart upload with CreateMultipartUpload and re-upload each part"
 * (CompleteMultipartUpload, S3 API reference).
 */
const isRace = (error: unknown): boolean => isCalled(error, 'ConditionalRequestConflict');

async function uploadOnce(
  to: MemberBucket,
  begin: CreateMultipartUploadCommand,
  signal: AbortSignal,
  work: (upload: Upload) => Promise<Stored>,
): Promise<Stored> {
  const { Bucket = '', Key = '' } = begin.input;
  const answer = await retry(to, signal, () => to.client.send(begin, { abortSignal: signal }));
  const upload = { Bucket, Key, ExpectedBucketOwner: to.account, UploadId: answer.UploadId };
  try {
    return await work({ at: upload, encryption: encryptionOf(to, answer) });
  } catch (error) {
    // If the abort fails, the bucket's lifecycle rule removes the upload. The caller must get the original error.
    await to.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
    throw error;
  }
}

/**
 * Completes an upload. The request is never cancelled, because S3 may complete the upload anyway. If a retry after a
 * lost response finds the key taken, we may not read the object, so the upload shows who wrote it: if the upload still
 * exists, another writer did; if it is gone, it became the object. `checksum` covers the full object.
 */
export async function completeUpload(
  to: MemberBucket,
  upload: Upload,
  Parts: CompletedPart[],
  whole: Pick<CompleteMultipartUploadCommandInput, 'ChecksumCRC32' | 'ChecksumType'> = {},
): Promise<Stored> {
  let sent = 0;
  try {
    const request = { ...upload.at, ...whole, IfNoneMatch: '*', MultipartUpload: { Parts } };
    const complete = () => {
      sent += 1;
      return to.client.send(new CompleteMultipartUploadCommand(request));
    };
    const answer = await retry(to, undefined, complete, (error) => canHeal(error) && !isRace(error));
    return written(to, answer);
  } catch (error) {
    if (statusOf(error) !== 412) throw error;
    const gone = await isGone(to, upload);
    if (sent === 1 || !gone) return { outcome: 'there' };
    const { encryption } = upload;
    return { outcome: 'written', ...(encryption === undefined ? {} : { encryption }) };
  }
}

/** Aborts an upload, and returns true if it was already gone. Never retries: a retry would see the first abort. */
async function isGone(to: MemberBucket, { at }: Upload): Promise<boolean> {
  try {
    await to.client.send(new AbortMultipartUploadCommand(at));
    return false;
  } catch (error) {
    return isCalled(error, 'NoSuchUpload');
  }
}
