import type { PutObjectRequest } from '@aws-sdk/client-s3';
import { formatEncryption, getAlgorithm, getKmsKey } from '#core/storage/server-side-encryption.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { S3Bucket } from './bucket.ts';
import { hasErrorName, isDeniedOrUnsupported, translateS3Error } from './errors.ts';

type EncryptionParams = Pick<PutObjectRequest, 'ServerSideEncryption' | 'SSEKMSKeyId'>;

/** For the request that starts an object. Its parts inherit the encryption, and S3 rejects these headers on them. */
export async function getEncryptionParams(bucket: S3Bucket): Promise<EncryptionParams> {
  const setting = bucket.serverSideEncryption;
  if (setting === undefined) return {};

  const key = setting === 'aws:kms' ? await bucket.findBucketKey?.() : getKmsKey(setting);
  return { ServerSideEncryption: getAlgorithm(setting), ...(key !== undefined && { SSEKMSKeyId: key }) };
}

/** Like `translateS3Error`, for an upload. S3 does not say which condition of a policy has denied it. */
export function translateUploadError(bucket: S3Bucket, cause: unknown): unknown {
  const error = translateS3Error(bucket, cause);
  if (error === cause || !(error instanceof VaultUnavailable)) return error;

  const isDenied = hasErrorName(cause, 'AccessDenied');
  const namesEncryption = isDeniedOrUnsupported(cause) && /encrypt|\bkms/i.test(String(cause));
  if (!isDenied && !namesEncryption) return error;

  return Object.assign(error, { remedy: `${error.remedy} ${adviseOnEncryption(bucket)}` });
}

function adviseOnEncryption({ serverSideEncryption: setting }: S3Bucket): string {
  if (setting === undefined)
    return 'If a policy demands server-side encryption, set `serverSideEncryption` to AES256 or aws:kms: under the vault’s `s3`, under `aws` for a deployment, or in the vault’s address (docs/bucket-encryption.md).';

  const keyUse =
    setting === 'AES256' ? '' : ', and that this identity has kms:GenerateDataKey and kms:Decrypt on the key';
  return `Check that the bucket accepts \`serverSideEncryption\` with ${formatEncryption(setting)}${keyUse}.`;
}
