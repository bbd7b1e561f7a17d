import { type CheckFinding, toFailFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { BucketInspector } from '../../checks/aws/bucket.ts';
import type { DeployCheck } from './check.ts';

/** Checks that the name of the second vault's bucket is free. It is the only new bucket that the config names. */
export const createSecondBucketNameCheck = (loadBucketInspector: () => Promise<BucketInspector>): DeployCheck => ({
  id: 'second-vault',
  title: 'second vault’s bucket',
  run: async ({ config }) => {
    const s3 = config.secondVault?.s3;
    if (config.aws === undefined || s3 === undefined || s3.endpoint !== undefined) return [];
    const inspect = await loadBucketInspector();
    try {
      const { ownedAsExpected } = await inspect(s3);
      return [ownedAsExpected ? toBucketExistsFinding(s3.bucket, String(s3.account)) : toNameTakenFinding(s3.bucket)];
    } catch (error) {
      return [interpretHeadBucketError(s3.bucket, error)];
    }
  },
});

/** The check of the second vault's bucket name. It imports the AWS SDK only if there is a bucket to check. */
export const secondBucketCheck = createSecondBucketNameCheck(
  async () => (await import('#aws/open-bucket.ts')).fetchProtectionSettingsByAddress,
);

const RENAME_REMEDY = 'Write another name into `secondVault.s3.bucket`: all AWS accounts share these names.';

const toNameTakenFinding = (bucket: string): CheckFinding =>
  toFailFinding('BUCKET_FOREIGN', `${bucket} belongs to somebody else`, RENAME_REMEDY);

const toBucketExistsFinding = (bucket: string, account: string): CheckFinding =>
  toWarnFinding(
    'BUCKET_EXISTS',
    `${bucket} exists in account ${account}. If no stack has it, the second vault cannot be deployed`,
    'Then delete the bucket if it is empty, or write another name into `secondVault.s3.bucket`.',
  );

/** S3's HeadBucket answers 403 or 404 without a body, so only the SDK's error name and the status give the cause. */
function interpretHeadBucketError(bucket: string, error: unknown): CheckFinding {
  if (!(error instanceof VaultUnavailable)) throw error;
  const { name, $metadata } = error.cause as Error & { readonly $metadata?: { readonly httpStatusCode?: number } };
  if (name === 'NoSuchBucket' || name === 'NotFound') return toOkFinding(`the name ${bucket} is free`);
  if ($metadata?.httpStatusCode !== 403) throw error;
  return toWarnFinding(
    'BUCKET_OWNER_UNKNOWN',
    `${bucket} exists, and these credentials may not look at it. If it is not yours, its name is taken`,
    RENAME_REMEDY,
  );
}
