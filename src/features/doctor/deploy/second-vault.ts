import type { BucketState } from '../../../aws/bucket-state.ts';
import type { Config } from '../../../config/schema.ts';
import { VaultUnavailable } from '../../../core/vault.ts';
import { type Finding, fail, ok, warn } from '../check.ts';
import type { DeployCheck } from './check.ts';

type LookAt = (address: NonNullable<Config['vault']['s3']>) => Promise<BucketState>;

/** The bucket of the second vault is the only one whose name is in the config. Nobody may have it yet. */
export const secondBucketCheckWith = (open: () => Promise<LookAt>): DeployCheck => ({
  id: 'second-vault',
  title: 'second vault’s bucket',
  run: async ({ loaded: { config } }) => {
    const s3 = config.secondVault?.s3;
    if (config.aws === undefined || s3 === undefined || s3.endpoint !== undefined) return [];
    const lookAt = await open();
    try {
      const { ownedAsExpected } = await lookAt(s3);
      return [ownedAsExpected ? left(s3.bucket, String(s3.account)) : taken(s3.bucket)];
    } catch (error) {
      return [byError(s3.bucket, error)];
    }
  },
});

/** Loads the AWS SDK only for buckets. */
export const secondBucketCheck = secondBucketCheckWith(
  async () => (await import('../../../aws/open-bucket.ts')).inspectBucket,
);

const ANOTHER = 'Write another name into `secondVault.s3.bucket`: all AWS accounts share these names.';

const taken = (bucket: string): Finding => fail(`${bucket} belongs to somebody else`, ANOTHER);

const left = (bucket: string, account: string): Finding =>
  warn(
    `${bucket} exists in account ${account}. If no stack has it, the second vault cannot be deployed`,
    'Then delete the bucket if it is empty, or write another name into `secondVault.s3.bucket`.',
  );

/** HeadBucket "returns … 403 Forbidden, or 404 Not Found" without a body (S3 API reference), so the names are the SDK's. */
function byError(bucket: string, error: unknown): Finding {
  if (!(error instanceof VaultUnavailable)) throw error;
  const { name } = error.cause as Error;
  if (name === 'NoSuchBucket' || name === 'NotFound') return ok(`the name ${bucket} is free`);
  if (!/HTTP 403/.test(error.message)) throw error;
  return warn(
    `${bucket} exists, and these credentials may not look at it. If it is not yours, its name is taken`,
    ANOTHER,
  );
}
