import { type BucketAddress, createS3ClientAndVaultOptions } from '#aws/open.ts';
import { createS3BucketContext, type S3VaultOptions } from '#aws/s3/bucket.ts';
import { findBucketKey } from '#aws/s3/bucket-key.ts';
import { createLockClock } from '#aws/s3/bucket-lock.ts';
import { testCompatibilityIfNotAws } from '#aws/s3/compatibility.ts';
import { withCrc64Fallback } from '#aws/s3/crc64.ts';
import {
  describeEnvironmentSession,
  describeProfileSession,
  explainExpiredSession,
  findEnvironmentSession,
  mayExpireSoon,
  waitForRenewals,
} from '#aws/s3/credentials.ts';
import { createDefaultLocks } from '#aws/s3/default-locks.ts';
import { createLockRenewer } from '#aws/s3/locks.ts';
import { createObjectLockResolver } from '#aws/s3/object-lock.ts';
import { readDateHeader } from '#aws/s3/server-time.ts';
import { testPartUpload } from '#aws/s3/test-upload.ts';
import { createS3Janitor, createS3Vault } from '#aws/s3/vault.ts';
import { createS3Versions } from '#aws/s3/versions.ts';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';
import { toLockPolicy } from '#core/storage/object-lock.ts';
import type { Vault } from '#core/vault.ts';
import { memoizeSuccesses } from '#io/async/memoize.ts';
import type { Store, StoreOpener, StoreSources } from '../kind.ts';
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
  const { options, assertCanLock, ...locks } = addLocks(unlocked, settings, sources);
  return {
    vault: {
      ...createS3Vault(options),
      ...warnings,
      versions: createS3Versions(options),
      ...(server !== undefined && { server }),
    },
    janitor: createS3Janitor(options),
    probe: async (retest) => {
      await assertCanLock?.();
      return testCompatibilityIfNotAws(options, retest);
    },
    testUpload: (fileBytes) => testPartUpload(options, fileBytes),
    readDateHeader: () => readDateHeader(options),
    ...locks,
  };
};

interface Locking extends Pick<Store, 'renewLocks' | 'inspectDefaultLocks'> {
  readonly options: S3VaultOptions;
  /** Rejects with `VaultUnfit` if the bucket cannot keep the locks that the config demands. */
  readonly assertCanLock?: () => Promise<unknown>;
}

function addLocks(unlocked: S3VaultOptions, { objectLock, endpoint }: S3Settings, sources: StoreSources): Locking {
  if (objectLock === undefined && sources.locksByDefault === true) {
    const { renew, inspect, ...writing } = createDefaultLocks(unlocked, (message) => sources.warn?.(message));
    return { options: { ...unlocked, ...writing }, renewLocks: renew, inspectDefaultLocks: inspect };
  }
  if (objectLock === undefined || objectLock === 'none') return { options: unlocked };

  const policy = toLockPolicy(objectLock, 'self-hosted');
  const now = createLockClock(unlocked, endpoint);
  const options = { ...unlocked, lockFor: createObjectLockResolver(policy, now) };
  if (policy.renew !== true) return { options, assertCanLock: now };
  return { options, assertCanLock: now, renewLocks: createLockRenewer(options, policy, now) };
}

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
