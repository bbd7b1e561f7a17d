import { type BucketAddress, createS3ClientAndVaultOptions } from '../../aws/open.ts';
import { createS3BucketContext, type S3VaultOptions } from '../../aws/s3/bucket.ts';
import { findBucketKey } from '../../aws/s3/bucket-key.ts';
import { testCompatibilityIfNotAws } from '../../aws/s3/compatibility.ts';
import { withCrc64Fallback } from '../../aws/s3/crc64.ts';
import {
  describeEnvironmentSession,
  describeProfileSession,
  explainExpiredSession,
  findEnvironmentSession,
  mayExpireSoon,
  waitForRenewals,
} from '../../aws/s3/credentials.ts';
import { createLockClock, createLockRenewer } from '../../aws/s3/locks.ts';
import { createObjectLockResolver } from '../../aws/s3/object-lock.ts';
import { readDateHeader } from '../../aws/s3/server-time.ts';
import { testPartUpload } from '../../aws/s3/test-upload.ts';
import { createS3Janitor, createS3Vault } from '../../aws/s3/vault.ts';
import { createS3Versions } from '../../aws/s3/versions.ts';
import { normalizeServerUrl } from '../../core/parsing/normalize-url.ts';
import { toLockPolicy } from '../../core/storage/object-lock.ts';
import type { Vault } from '../../core/vault.ts';
import { memoizeSuccesses } from '../../io/async/memoize.ts';
import type { StoreOpener, StoreSources } from '../kind.ts';
import type { S3Settings } from './kind.ts';

export const openStore: StoreOpener<S3Settings> = (settings, sources) => {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = process.env;
  const server = normalizeServerUrl(settings.endpoint ?? AWS_ENDPOINT_URL_S3 ?? AWS_ENDPOINT_URL ?? '');
  const connected = createS3ClientAndVaultOptions({ ...settings, ...toCredentialsReader(settings, sources) });
  const watch: CredentialsWatch = settings.credentials === undefined ? watchCredentials(connected) : {};
  const { mayCredentialsExpire, ...warnings } = watch;
  const plain = {
    ...connected,
    ...(mayCredentialsExpire && { mayCredentialsExpire }),
    findBucketKey: memoizeSuccesses<void, string | undefined>(() => findBucketKey(connected)),
  };
  const unlocked = server === undefined ? plain : withCrc64Fallback(plain);
  const lock = settings.objectLock && toLockPolicy(settings.objectLock, 'self-hosted');
  const now = createLockClock(unlocked, settings.endpoint);
  const options = lock === undefined ? unlocked : { ...unlocked, lockFor: createObjectLockResolver(lock, now) };
  return {
    vault: {
      ...createS3Vault(options),
      ...warnings,
      versions: createS3Versions(options),
      ...(server !== undefined && { server }),
    },
    janitor: createS3Janitor(options),
    probe: async (retest) => {
      if (lock !== undefined) await now();
      return testCompatibilityIfNotAws(options, retest);
    },
    testUpload: (fileBytes) => testPartUpload(options, fileBytes),
    readDateHeader: () => readDateHeader(options),
    ...(lock?.renew && { renewLocks: createLockRenewer(options, lock, now) }),
  };
};

type CredentialsWatch = Pick<S3VaultOptions, 'mayCredentialsExpire'> & Pick<Vault, 'describeExpiringCredentials'>;

/** Prepares a client for the expiry of the credentials that the SDK finds. Those in a config are never temporary. */
function watchCredentials(options: S3VaultOptions): CredentialsWatch {
  const { client, url } = createS3BucketContext(options);
  const session = findEnvironmentSession(process.env);

  if (session === undefined) {
    waitForRenewals(client, url);
    return { describeExpiringCredentials: () => describeProfileSession(url, client) };
  }

  explainExpiredSession(client, url);
  return {
    mayCredentialsExpire: () => mayExpireSoon(session, new Date()),
    describeExpiringCredentials: async () => describeEnvironmentSession(url, session),
  };
}

/** The SDK asks again five minutes before credentials expire, so a running `serve` sees a rotated secret. */
const CREDENTIALS_LIFETIME_MS = 10 * 60_000;

export function toCredentialsReader(
  { credentials }: Pick<S3Settings, 'credentials'>,
  { readSecret }: StoreSources,
): Pick<BucketAddress, 'readCredentials'> {
  if (credentials === undefined) return {};
  return {
    readCredentials: async () => ({
      accessKeyId: await readSecret(credentials.accessKeyId),
      secretAccessKey: await readSecret(credentials.secretAccessKey),
      expiration: new Date(Date.now() + CREDENTIALS_LIFETIME_MS),
    }),
  };
}
