import { randomBytes, randomUUID } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { AbortMultipartUploadCommand, UploadPartCommand } from '@aws-sdk/client-s3';
import { catchLedgerholdError } from '#core/errors.ts';
import { findTestPartSize, TEST_PART_KEY, type TestedUpload } from '#core/storage/test-part.ts';
import { createS3BucketContext, type S3VaultOptions } from './bucket.ts';
import { awaitS3AndTranslateErrors } from './errors.ts';
import { abortUploadIgnoringErrors, beginUpload, encodeCrc32AsBase64 } from './multipart.ts';

/** Implements `Store.testUpload`. An aborted upload never becomes an object, so Object Lock retains nothing. */
export async function testPartUpload(options: S3VaultOptions, fileBytes: number): Promise<TestedUpload> {
  const bucket = createS3BucketContext(options);
  const upload = await beginUpload(bucket, TEST_PART_KEY, randomUUID(), AbortSignal.any([]));

  try {
    // Only the answer to the first request shows whether this server needs parts of one size.
    const Body = randomBytes(findTestPartSize(bucket.partSize, fileBytes));
    const part = { ...upload, PartNumber: 1, Body, ChecksumCRC32: encodeCrc32AsBase64(crc32(Body)) };
    await awaitS3AndTranslateErrors(bucket, bucket.client.send(new UploadPartCommand(part)));

    const aborting = awaitS3AndTranslateErrors(bucket, bucket.client.send(new AbortMultipartUploadCommand(upload)));
    return { bytes: Body.length, abortFailure: await catchLedgerholdError(aborting) };
  } catch (error) {
    await abortUploadIgnoringErrors(bucket, upload);
    throw error;
  }
}
