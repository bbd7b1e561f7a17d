import { createObjectLockResolver } from '../src/aws/object-lock.ts';
import type { S3VaultOptions } from '../src/aws/s3/bucket.ts';
import { createS3Client } from '../src/aws/s3/client.ts';
import { createS3Vault } from '../src/aws/s3/vault.ts';
import { LockPolicy } from '../src/core/object-lock.ts';
import type { LeasePorts } from '../src/vault/leases.ts';

/** `VAULT_LOCK`: how objects are locked, as JSON. Absent for steps that write only leases. */
type VaultEnv = Readonly<Record<'VAULT_BUCKET' | 'VAULT_PREFIX' | 'VAULT_ACCOUNT', string>> & {
  readonly VAULT_LOCK?: string;
};

const clock = { now: () => new Date() };

export const buildVaultOptions = ({
  VAULT_BUCKET,
  VAULT_PREFIX,
  VAULT_ACCOUNT,
  VAULT_LOCK,
}: VaultEnv): S3VaultOptions => ({
  client: createS3Client({}),
  bucket: VAULT_BUCKET,
  prefix: VAULT_PREFIX,
  account: VAULT_ACCOUNT,
  ...(VAULT_LOCK !== undefined && {
    lockFor: createObjectLockResolver(LockPolicy.parse(JSON.parse(VAULT_LOCK)), clock.now),
  }),
});

/** `isHolderGone` is always false, because a Lambda cannot tell whether a lease holder's process is alive. */
export const createVaultPorts = (env: VaultEnv): LeasePorts => ({
  vault: createS3Vault(buildVaultOptions(env)),
  clock,
  isHolderGone: () => false,
});
