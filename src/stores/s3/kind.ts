import * as z from 'zod';
import { getAlgorithm, getKmsKey, ServerSideEncryption } from '#core/storage/server-side-encryption.ts';
import { Period, Seconds, Secret } from '#protocols/schema/values.ts';
import { BUCKET_PARAMETERS, formatBucketAddress, parseBucketSettings } from '../address.ts';
import { AsOf, type VaultKind } from '../kind.ts';

export const AwsAccount = z.string().regex(/^\d{12}$/, { error: 'write the 12 digits of the account' });

const toWholeDays = <Duration extends z.ZodType<number>>(duration: Duration) =>
  duration
    .refine((seconds) => seconds % 86_400 === 0, { error: 'write whole days or weeks' })
    .transform((seconds) => seconds / 86_400);

export const Days = toWholeDays(Seconds);

/** Also in months and years, as in a retention policy. */
export const LongDays = toWholeDays(z.union([Period, Seconds]));

const LockPeriods = z.strictObject({
  mode: z.enum(['governance', 'compliance']).default('governance'),
  records: LongDays.default(365).describe(
    'Manifests, receipts, keys, tombstones, restore tests, such as 365 days or 7 years. A year is 366 days, a month 31',
  ),
  artifacts: LongDays.default(14).describe('Dumps, identities and references, such as 14 days'),
  renew: z
    .boolean()
    .optional()
    .describe('Extends each lock at half of its period, while retention keeps the file. Default: in governance mode'),
});

const LOCK_PURPOSE =
  'How long nobody can remove or change files. With compliance, not even the account’s root user can';

export const ObjectLockSettings = LockPeriods.optional().describe(LOCK_PURPOSE);

export const EncryptionSetting = ServerSideEncryption.optional().describe(
  'For a policy that demands server-side encryption in each upload: AES256, aws:kms for the bucket’s key, or { kmsKey }. Default: no such header',
);

export const S3Settings = z.strictObject({
  bucket: z
    .string()
    .min(3)
    .max(63)
    .refine((name) => name.startsWith('arn:') || !name.includes('/'), {
      error: 'write only the name of the bucket, without s3://. A path goes into `prefix`',
    }),
  prefix: z.string().optional(),
  region: z
    .string()
    .regex(/^[A-Za-z0-9-]{1,64}$/, {
      error: 'write a Region, such as eu-central-1, or the name that your S3 server uses',
    })
    .optional(),
  account: AwsAccount.optional().describe('Expected owner of the bucket, checked on every call'),
  endpoint: z
    .url({ protocol: /^https?$/, error: 'write a web address, such as https://minio.example.com:9000' })
    .optional()
    .describe('Address of an S3 server other than AWS'),
  pathStyle: z.boolean().optional().describe('Put the bucket into the path of the URL, which such servers often need'),
  credentials: z
    .strictObject({ accessKeyId: Secret, secretAccessKey: Secret })
    .optional()
    .describe('Default: those that the AWS SDK finds'),
  objectLock: z
    .union([z.literal('none'), LockPeriods])
    .optional()
    .describe(
      `${LOCK_PURPOSE}. Default for a vault: governance mode, if the bucket has Object Lock and no default retention`,
    ),
  serverSideEncryption: EncryptionSetting,
  asOf: AsOf,
});
export type S3Settings = z.infer<typeof S3Settings>;

/** A bucket on Amazon S3, or on a server with its API. */
export const s3: VaultKind<S3Settings> = {
  schema: S3Settings,
  scheme: 's3',
  example: 's3://bucket/prefix',
  parameters: ['region', ...BUCKET_PARAMETERS, 'pathStyle', 'serverSideEncryption', 'kmsKey'],
  parseAddress(url) {
    if (url.hostname === '') return undefined;
    const { region, endpoint, pathStyle, serverSideEncryption, kmsKey } = Object.fromEntries(url.searchParams);

    const encryption = EncryptionSetting.safeParse(kmsKey === undefined ? serverSideEncryption : { kmsKey });
    const isContradictory = kmsKey !== undefined && (serverSideEncryption ?? 'aws:kms') !== 'aws:kms';
    if (!encryption.success || isContradictory) return undefined;

    const isRegionMalformed = region !== '' && !S3Settings.shape.region.safeParse(region).success;
    if (isRegionMalformed) return undefined;

    return {
      bucket: url.hostname,
      ...parseBucketSettings(url, url.pathname),
      ...(region !== undefined && { region }),
      ...(endpoint !== undefined && { pathStyle: pathStyle !== 'false' }),
      ...(encryption.data !== undefined && { serverSideEncryption: encryption.data }),
    };
  },
  formatAddress: ({ bucket, region, pathStyle, serverSideEncryption, ...settings }) =>
    formatBucketAddress(`s3://${bucket}`, settings, {
      region,
      serverSideEncryption: serverSideEncryption && getAlgorithm(serverSideEncryption),
      kmsKey: getKmsKey(serverSideEncryption),
      ...(settings.endpoint && pathStyle === false && { pathStyle: 'false' }),
    }),
};
