import { GetObjectCommand } from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import type { Downloads } from '../../core/ports.ts';
import { atKey, type S3VaultOptions, s3Bucket } from './bucket.ts';

/**
 * Links with the rights of this process, which S3 checks when a link is used. A link ends with the credentials that
 * signed it, if they end earlier. S3 also checks the bucket's owner, which the link names.
 */
export function s3Downloads(options: S3VaultOptions): Downloads {
  const bucket = s3Bucket(options);
  return {
    urlOf: (key, expiresIn) => getSignedUrl(bucket.client, new GetObjectCommand(atKey(bucket, key)), { expiresIn }),
  };
}
