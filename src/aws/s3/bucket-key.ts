import { GetBucketEncryptionCommand, HeadObjectCommand } from '@aws-sdk/client-s3';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { createS3BucketContext, getObjectParams, type S3VaultOptions } from './bucket.ts';
import { isDeniedOrUnsupported, translateS3Error } from './errors.ts';

/** The bucket's default KMS key. Reading that needs an optional permission, so the key of `format.json` stands in. */
export async function findBucketKey(options: S3VaultOptions): Promise<string | undefined> {
  const bucket = createS3BucketContext(options);
  const ignoreRefusal = (error: unknown): undefined => {
    if (!isDeniedOrUnsupported(error)) throw translateS3Error(bucket, error);
  };

  const settings = await bucket.client.send(new GetBucketEncryptionCommand(bucket.at)).catch(ignoreRefusal);
  const [rule] = settings?.ServerSideEncryptionConfiguration?.Rules ?? [];
  if (rule !== undefined) return rule.ApplyServerSideEncryptionByDefault?.KMSMasterKeyID;

  const head = new HeadObjectCommand(getObjectParams(bucket, FORMAT_KEY));
  return (await bucket.client.send(head).catch(ignoreRefusal))?.SSEKMSKeyId;
}
