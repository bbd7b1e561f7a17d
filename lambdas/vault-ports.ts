import type { S3VaultOptions } from '#aws/s3/bucket.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { createObjectLockResolver } from '#aws/s3/object-lock.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { LockPolicy } from '#core/storage/object-lock.ts';
import { parseEncryption } from '#core/storage/server-side-encryption.ts';
import type { LeasePorts } from '#vault/records/leases.ts';

/** `VAULT_LOCK`: how objects are locked, as JSON. Absent for steps that write only leases. */
type VaultEnv = Readonly<Record<'VAULT_BUCKET' | 'VAULT_PREFIX' | 'VAULT_ACCOUNT', string>> & {
  readonly VAULT_LOCK?: string;
  readonly VAULT_SSE?: string;
  readonly SECOND_SSE?: string;
};

const clock = { now: () => new Date() };

export const buildVaultOptions = (env: VaultEnv): S3VaultOptions => ({
  client: createS3Client({}),
  bucket: env.VAULT_BUCKET,
  prefix: env.VAULT_PREFIX,
  account: env.VAULT_ACCOUNT,
  region: process.env['AWS_REGION'],
  serverSideEncryption: parseEncryption(env.VAULT_SSE),
  ...(env.VAULT_LOCK !== undefined && {
    lockFor: createObjectLockResolver(LockPolicy.parse(JSON.parse(env.VAULT_LOCK)), clock.now),
  }),
});

type SecondVaultEnv = Readonly<Record<'SECOND_BUCKET' | 'SECOND_PREFIX' | 'SECOND_ACCOUNT' | 'SECOND_REGION', string>>;

export const buildSecondVaultOptions = (env: VaultEnv & SecondVaultEnv): S3VaultOptions => ({
  // Copied objects get the same Object Lock period, counted from the time of the copy.
  ...buildVaultOptions(env),
  client: createS3Client({ region: env.SECOND_REGION }),
  bucket: env.SECOND_BUCKET,
  prefix: env.SECOND_PREFIX,
  account: env.SECOND_ACCOUNT,
  region: env.SECOND_REGION,
  serverSideEncryption: parseEncryption(env.SECOND_SSE),
});

/** `isHolderGone` is always false, because a Lambda cannot tell whether a lease holder's process is alive. */
export const createVaultPorts = (env: VaultEnv): LeasePorts => ({
  vault: createS3Vault(buildVaultOptions(env)),
  clock,
  isHolderGone: () => false,
});
