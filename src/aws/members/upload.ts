import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  type CompleteMultipartUploadCommandInput,
  type CreateMultipartUploadCommand,
} from '@aws-sdk/client-s3';
import type { Stored } from '#core/members/delivery.ts';
import { getHttpStatus, hasErrorName } from '../s3/errors.ts';
import { type MemberBucket, parseWriteResponse, requireRegisteredEncryption } from './bucket.ts';
import { isRetryableS3Error, withS3Retry } from './errors.ts';

/** A multipart upload in progress. The object is not visible yet. */
export interface MemberUpload {
  /** Parameters that identify the upload in every call. */
  readonly at: { Bucket: string; Key: string; ExpectedBucketOwner: string; UploadId: string | undefined };
  /** The encryption that S3 will apply to the object. */
  readonly encryption: string | undefined;
}

/** Starts an upload, runs `work`, and aborts the upload if `work` fails. Starts over after a 409 write conflict. */
export function withMultipartUpload(
  target: MemberBucket,
  createUploadCommand: CreateMultipartUploadCommand,
  signal: AbortSignal,
  work: (upload: MemberUpload) => Promise<Stored>,
): Promise<Stored> {
  const uploadOnce = async () => {
    const { Bucket = '', Key = '' } = createUploadCommand.input;
    const response = await withS3Retry(target, signal, () =>
      target.client.send(createUploadCommand, { abortSignal: signal }),
    );
    const upload = { Bucket, Key, ExpectedBucketOwner: target.account, UploadId: response.UploadId };
    try {
      return await work({ at: upload, encryption: requireRegisteredEncryption(target, response) });
    } catch (error) {
      // If the abort fails, the bucket's lifecycle rule removes the upload. The caller must get the original error.
      await target.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
      throw error;
    }
  };
  return withS3Retry(target, signal, uploadOnce, isConditionalConflict);
}

/**
 * "On a 409 failure you should re-initiate the multipart upload with CreateMultipartUpload and re-upload each part"
 * (CompleteMultipartUpload, S3 API reference).
 */
const isConditionalConflict = (error: unknown): boolean => hasErrorName(error, 'ConditionalRequestConflict');

/**
 * Completes an upload. The request is never cancelled, because S3 may complete the upload anyway. If a retry after a
 * lost response finds the key taken, we may not read the object, so the upload shows who wrote it: if the upload still
 * exists, another writer did; if it is gone, it became the object. `checksum` covers the full object.
 */
export async function completeUploadIfKeyAbsent(
  target: MemberBucket,
  upload: MemberUpload,
  Parts: CompletedPart[],
  checksum: Pick<CompleteMultipartUploadCommandInput, 'ChecksumCRC32' | 'ChecksumType'> = {},
): Promise<Stored> {
  let sent = 0;
  try {
    const request = { ...upload.at, ...checksum, IfNoneMatch: '*', MultipartUpload: { Parts } };
    const sendCompleteRequest = () => {
      sent += 1;
      return target.client.send(new CompleteMultipartUploadCommand(request));
    };
    const response = await withS3Retry(
      target,
      undefined,
      sendCompleteRequest,
      (error) => isRetryableS3Error(error) && !isConditionalConflict(error),
    );
    return parseWriteResponse(target, response);
  } catch (error) {
    if (getHttpStatus(error) !== 412) throw error;
    const gone = await abortFindsUploadGone(target, upload);
    if (sent === 1 || !gone) return { outcome: 'there' };
    const { encryption } = upload;
    return { outcome: 'written', ...(encryption === undefined ? {} : { encryption }) };
  }
}

/** Aborts an upload, and returns true if it was already gone. Never retries: a retry would see the first abort. */
async function abortFindsUploadGone(target: MemberBucket, { at }: MemberUpload): Promise<boolean> {
  try {
    await target.client.send(new AbortMultipartUploadCommand(at));
    return false;
  } catch (error) {
    return hasErrorName(error, 'NoSuchUpload');
  }
}
