import { type CompletedPart, ListMultipartUploadsCommand, paginateListParts } from '@aws-sdk/client-s3';
import { getObjectParams, type S3Bucket } from './bucket.ts';
import { awaitS3AndTranslateErrors, callS3IgnoringError } from './errors.ts';
import type { Upload } from './multipart.ts';

/** An upload that an earlier call has left, with its finished parts by number. */
export interface UnfinishedUpload {
  readonly upload: Upload;
  readonly parts: ReadonlyMap<number, CompletedPart>;
}

/** Undefined if there is none, or if the bucket's policy is of an earlier release, which lets nobody list uploads. */
export async function findUnfinishedUpload(bucket: S3Bucket, key: string): Promise<UnfinishedUpload | undefined> {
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
