import { lockBy } from '../src/aws/object-lock.ts';
import type { S3VaultOptions } from '../src/aws/s3/bucket.ts';
import { s3Client } from '../src/aws/s3/client.ts';
import { s3Vault } from '../src/aws/s3/vault.ts';
import { LockPolicy } from '../src/core/object-lock.ts';
import type { LeasePorts } from '../src/vault/leases.ts';

/** `VAULT_LOCK`: how objects are locked, as JSON. Absent for steps that write only leases. */
type VaultEnv = Readonly<Record<'VAULT_BUCKET' | 'VAULT_PREFIX' | 'VAULT_ACCOUNT', string>> & {
  readonly VAULT_LOCK?: string;
};

const clock = { now: () => new Date() };

export const vaultOptions = ({ VAULT_BUCKET, VAULT_PREFIX, VAULT_ACCOUNT, VAULT_LOCK }: VaultEnv): S3VaultOptions => ({
  client: s3Client({}),
  bucket: VAULT_BUCKET,
  prefix: VAULT_PREFIX,
  account: VAULT_ACCOUNT,
  ...(VAULT_LOCK !== undefined && { lockFor: lockBy(LockPolicy.parse(JSON.parse(VAULT_LOCK)), clock) }),
});

/** The vault and the clock of a deployed step. It cannot see whether another process is alive. */
export const vaultPorts = (env: VaultEnv): LeasePorts => ({
  vault: s3Vault(vaultOptions(env)),
  clock,
  holderGone: () => false,
});
