import { GetObjectCommand } from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import type { Downloads } from '../../core/ports.ts';
import { atKey, type S3VaultOptions, s3Bucket } from './bucket.ts';

/**
 * Creates presigned URLs with this process's permissions, which S3 checks when a URL is used. A URL expires early if
 * the signing credentials do. Each URL includes the expected bucket owner, which S3 also checks.
 */
export function s3Downloads(options: S3VaultOptions): Downloads {
  const bucket = s3Bucket(options);
  return {
    urlOf: (key, expiresIn) => getSignedUrl(bucket.client, new GetObjectCommand(atKey(bucket, key)), { expiresIn }),
  };
}
