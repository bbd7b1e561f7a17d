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

/** An object that is being sent in parts. Nobody sees it yet. */
export interface Upload {
  /** Parameters of every call about it. */
  readonly at: { Bucket: string; Key: string; ExpectedBucketOwner: string; UploadId: string | undefined };
  /** How S3 will encrypt it. */
  readonly encryption: string | undefined;
}

/** Begins an upload for `work`, and aborts it if `work` fails. After a race for the key it does all of this again. */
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
    // If that fails, the bucket's lifecycle rule removes it. The caller must get the first error.
    await to.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
    throw error;
  }
}

/**
 * Completes an upload. Never aborted, because S3 may complete it anyway. If the key is taken after a lost answer, the
 * upload itself tells whose object that is, since we may not look at it. If the upload still exists, the object is
 * another one's. If it is gone, it has become the object. `whole`: the checksum of the whole object.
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

/**
 * Aborts an upload. True if it was already gone. Asks only once, because a second call would find what the first one
 * did.
 */
async function isGone(to: MemberBucket, { at }: Upload): Promise<boolean> {
  try {
    await to.client.send(new AbortMultipartUploadCommand(at));
    return false;
  } catch (error) {
    return isCalled(error, 'NoSuchUpload');
  }
}
