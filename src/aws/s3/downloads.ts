import { GetObjectCommand } from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import type { Downloads } from '#core/ports.ts';
import { createS3BucketContext, getObjectParams, type S3VaultOptions } from './bucket.ts';

/**
 * Creates presigned URLs with this process's permissions, which S3 checks when a URL is used. A URL expires early if
 * the signing credentials do. Each URL includes the expected bucket owner, which S3 also checks.
 */
export function createPresignedUrlProvider(options: S3VaultOptions): Downloads {
  const bucket = createS3BucketContext(options);
  return {
    createDownloadUrl: (key, expiresIn) =>
      getSignedUrl(bucket.client, new GetObjectCommand(getObjectParams(bucket, key)), { expiresIn }),
  };
}
