import type { BucketAddress } from '#aws/open.ts';
import type { inspectLifecycleByAddress } from '#aws/open-bucket.ts';
import type { BucketProtectionSettings } from '#aws/s3/bucket-state.ts';
import {
  type CheckFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { toStoreSources } from '../../shared/vaults.ts';
import type { Check } from '../check.ts';

/** Reads the settings of a bucket. Rejects with `VaultUnavailable` if this user may not read them. */
export type BucketInspector = (address: BucketAddress) => Promise<BucketProtectionSettings>;

export const inspectBucketLifecycle: typeof inspectLifecycleByAddress = async (address) =>
  (await import('#aws/open-bucket.ts')).inspectLifecycleByAddress(address);

/** Checks the owner, versioning and lifecycle rules of the vault's bucket, and Object Lock if a deployment needs it. */
export const createBucketCheck = (
  loadInspector: () => Promise<BucketInspector>,
  inspectLifecycle: typeof inspectBucketLifecycle,
): Check => ({
  id: 'bucket',
  title: 'vault’s bucket',
  run: async (ctx) => {
    const { config } = ctx;
    const { s3 } = config.vault;
    if (s3 === undefined) return [];
    const account = s3.account ?? config.aws?.account;
    const inspect = await loadInspector();
    const { toCredentialsReader } = await import('#stores/s3/open.ts');
    const address = { ...s3, ...toCredentialsReader(s3, toStoreSources(ctx)), account };
    const found = await inspect(address).catch(async (error: unknown) => {
      const { getHttpStatus } = await import('#aws/s3/errors.ts');
      const isRefused = error instanceof VaultUnavailable && getHttpStatus(error.cause) === 403;
      // Self-hosted backups work without these settings, and other checks test the access that they do need.
      if (!isRefused || config.aws !== undefined) throw error;
    });
    if (found === undefined) return [toUnreadSettingsFinding(s3.bucket)];
    if (!found.ownedAsExpected) return [toWrongOwnerFinding(s3.bucket, String(account))];
    const lifecycle = await inspectLifecycle(address);
    const toFinding = config.aws === undefined ? toWarnFinding : toFailFinding;
    // A deployment makes its own rule.
    const grows = found.versions && config.aws === undefined && lifecycle && lifecycle.versionDays === undefined;
    // A deployment audits its vault with its own role.
    const isDenied = found.versions && config.aws === undefined && (await ctx.vault.versions?.canList()) === false;
    return [
      ...(account === undefined ? [] : [toOkFinding(`${s3.bucket} belongs to account ${account}`)]),
      checkVersioning(s3.bucket, found.versions, config.aws !== undefined),
      ...(isDenied ? [toUnlistedVersionsFinding(s3.bucket)] : []),
      ...(grows ? [toEndlessVersionsFinding(s3.bucket)] : []),
      ...(lifecycle?.harms ?? []).map(({ text, remedy }) => toFinding('LIFECYCLE_RULE_HARMFUL', text, remedy)),
      ...checkObjectLock(s3.bucket, found.locks, config.aws !== undefined),
    ];
  },
});

/** The `doctor` check of the vault's S3 bucket. The AWS SDK is imported only if the vault is a bucket. */
export const bucketCheck = createBucketCheck(
  async () => (await import('#aws/open-bucket.ts')).fetchProtectionSettingsByAddress,
  inspectBucketLifecycle,
);

export const toEndlessVersionsFinding = (bucket: string): CheckFinding =>
  toWarnFinding(
    'OLD_VERSIONS_KEPT',
    `old versions in ${bucket} never expire, so retention frees no space`,
    'Add a lifecycle rule that deletes noncurrent versions, such as after 30 days. If backups were deleted or overwritten, recover them first, because the rule deletes their earlier versions too.',
  );

const toUnreadSettingsFinding = (bucket: string): CheckFinding =>
  toSkippedFinding(
    'BUCKET_SETTINGS_UNREAD',
    `the versioning and Object Lock of ${bucket} are not checked, because this login may not read them`,
    'Allow s3:GetBucketVersioning and s3:GetBucketObjectLockConfiguration.',
  );

const toUnlistedVersionsFinding = (bucket: string): CheckFinding =>
  toWarnFinding(
    'VERSIONS_UNLISTED',
    `the versions in ${bucket} cannot be listed, so the daily audit compares only existence and size`,
    'Allow s3:ListBucketVersions and s3:GetObjectVersion.',
  );

const toWrongOwnerFinding = (bucket: string, account: string): CheckFinding =>
  toFailFinding(
    'BUCKET_FOREIGN',
    `the bucket ${bucket} exists, but does not belong to account ${account}`,
    'Do not write to it. Correct the name of the bucket (the stack’s output `Vault`), or `account`. If both are right, somebody else has taken the name.',
  );

/** Checks that the bucket is versioned. If not, it fails for a deployment on AWS, which needs it, and else warns. */
function checkVersioning(bucket: string, isVersioned: boolean, isDeployedOnAws: boolean): CheckFinding {
  if (isVersioned) return toOkFinding(`${bucket} keeps versions of removed objects`);
  const text = `the bucket ${bucket} keeps no versions: removed objects are lost`;
  const remedy = `Run \`aws s3api put-bucket-versioning --bucket ${bucket} --versioning-configuration Status=Enabled\`.`;
  return isDeployedOnAws
    ? toFailFinding('VERSIONING_OFF', text, remedy)
    : toWarnFinding('VERSIONING_OFF', text, remedy);
}

function checkObjectLock(bucket: string, hasObjectLock: boolean, isDeployedOnAws: boolean): CheckFinding[] {
  if (hasObjectLock) return [toOkFinding(`${bucket} has Object Lock`)];
  if (!isDeployedOnAws) return [];
  return [
    toFailFinding(
      'OBJECT_LOCK_MISSING',
      `the bucket ${bucket} has no Object Lock, but \`aws\` in the config needs it: no deployed step can write`,
      'Check that this is the bucket in the stack’s output `Vault`. If so, turn on versioning, then Object Lock (`aws s3api put-object-lock-configuration`).',
    ),
  ];
}
