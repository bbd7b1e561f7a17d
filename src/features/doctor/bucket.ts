import type { Config } from '../../config/schema.ts';
import { type Check, type Finding, fail, ok, warn } from './check.ts';

/** Reads the settings of a bucket. Rejects with `VaultUnavailable` if this user may not read them. */
export type LookAtBucket = (
  address: NonNullable<Config['vault']['s3']>,
) => Promise<{ readonly ownedAsExpected: boolean; readonly versions: boolean; readonly locks: boolean }>;

/** The vault's bucket belongs to the account, keeps old versions, and has Object Lock if deployed steps need it. */
export const bucketCheckWith = (open: () => Promise<LookAtBucket>): Check => ({
  id: 'bucket',
  title: 'vault’s bucket',
  run: async ({ loaded: { config } }) => {
    const { s3 } = config.vault;
    if (s3 === undefined) return [];
    const account = s3.account ?? config.aws?.account;
    const lookAt = await open();
    const found = await lookAt(account === undefined ? s3 : { ...s3, account });
    if (!found.ownedAsExpected) return [anothers(s3.bucket, String(account))];
    return [
      ...(account === undefined ? [] : [ok(`${s3.bucket} belongs to account ${account}`)]),
      versions(s3.bucket, found.versions, config.aws !== undefined),
      ...locks(s3.bucket, found.locks, config.aws !== undefined),
    ];
  },
});

/** Loads the AWS SDK only for buckets. */
export const bucketCheck = bucketCheckWith(async () => (await import('../../aws/open-bucket.ts')).inspectBucket);

const anothers = (bucket: string, account: string): Finding =>
  fail(
    `${bucket} exists, but does not belong to account ${account}`,
    'Do not write to it. Correct the name of the bucket (the stack’s output `Vault`), or `account`. If both are right, somebody else has taken the name.',
  );

/** The stack creates its bucket with versions and Object Lock, and deployed steps need both. */
function versions(bucket: string, kept: boolean, deployed: boolean): Finding {
  if (kept) return ok(`${bucket} keeps versions of removed objects`);
  const text = `${bucket} keeps no versions: removed objects are lost`;
  const remedy = `Run \`aws s3api put-bucket-versioning --bucket ${bucket} --versioning-configuration Status=Enabled\`.`;
  return deployed ? fail(text, remedy) : warn(text, remedy);
}

function locks(bucket: string, locked: boolean, deployed: boolean): Finding[] {
  if (locked) return [ok(`${bucket} has Object Lock`)];
  if (!deployed) return [];
  return [
    fail(
      `${bucket} has no Object Lock, but \`aws\` in the config needs it: no deployed step can write`,
      'Check that this is the bucket in the stack’s output `Vault`. If so, turn on versioning, then Object Lock (`aws s3api put-object-lock-configuration`).',
    ),
  ];
}
