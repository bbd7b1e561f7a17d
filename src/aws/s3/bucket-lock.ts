import { GetObjectLockConfigurationCommand, type ObjectLockConfiguration } from '@aws-sdk/client-s3';
import { VaultUnfit } from '#core/vault.ts';
import { createS3BucketContext, type S3Bucket, type S3VaultOptions } from './bucket.ts';
import { getHttpStatus, hasErrorName, translateS3Error } from './errors.ts';

/** A bucket's Object Lock. With `default retention`, the bucket itself locks each new object. */
export type LockSetting = 'off' | 'on' | 'default retention' | 'denied';

export interface BucketLock {
  readonly setting: LockSetting;
  /** The server's time, if it says it. Nobody can shorten a lock that was dated by a wrong clock. */
  readonly now: Date | undefined;
}

interface LockAnswer {
  readonly setting: LockSetting;
  /** The server's time minus that of the monotonic clock. NaN if the server does not say its time. */
  readonly offsetMs: number;
}

/** A monotonic clock may stand still while the machine sleeps. */
export const BUCKET_LOCK_MAX_AGE_MS = 600_000;

/** Creates a reader that asks the server once in ten minutes. It rejects with `VaultUnavailable`. */
export function createBucketLockReader(options: S3VaultOptions): () => Promise<BucketLock> {
  const bucket = createS3BucketContext(options);
  let answer: Promise<LockAnswer> | undefined;
  let askedAt = 0;

  return async () => {
    if (answer === undefined || performance.now() - askedAt > BUCKET_LOCK_MAX_AGE_MS) {
      askedAt = performance.now();
      answer = fetchLockSetting(bucket);
      answer.catch(() => (answer = undefined));
    }

    const { setting, offsetMs } = await answer;
    return { setting, now: Number.isNaN(offsetMs) ? undefined : new Date(offsetMs + performance.now()) };
  };
}

async function fetchLockSetting(bucket: S3Bucket): Promise<LockAnswer> {
  const command = new GetObjectLockConfigurationCommand(bucket.at);
  let date: string | undefined;
  command.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      ({ date } = (result.response as { headers: Record<string, string | undefined> }).headers);
      return result;
    },
    // Runs before an error's response is thrown.
    { step: 'deserialize', priority: 'low' },
  );

  const setting = await bucket.client.send(command).then(
    (answer) => toLockSetting(answer.ObjectLockConfiguration),
    (error: unknown): LockSetting => {
      if (hasErrorName(error, 'ObjectLockConfigurationNotFoundError') || getHttpStatus(error) === 501) return 'off';
      if (hasErrorName(error, 'AccessDenied')) return 'denied';
      throw translateS3Error(bucket, error);
    },
  );
  return { setting, offsetMs: Date.parse(date ?? '') - performance.now() };
}

function toLockSetting({ ObjectLockEnabled, Rule }: ObjectLockConfiguration = {}): LockSetting {
  if (ObjectLockEnabled !== 'Enabled') return 'off';
  return Rule?.DefaultRetention?.Mode === undefined ? 'on' : 'default retention';
}

/**
 * Creates the server's clock for the locks that a config demands. It rejects with `VaultUnfit` if the bucket has no
 * Object Lock. If the setting may not be read, the server itself refuses a lock that it cannot keep.
 */
export function createLockClock(options: S3VaultOptions, endpoint: string | undefined): () => Promise<Date> {
  const { bucket, url } = createS3BucketContext(options);
  let readBucketLock = createBucketLockReader(options);

  return async () => {
    const { setting, now } = await readBucketLock();
    if (setting !== 'off' && now !== undefined) return now;

    // The next call must see the remedy's effect.
    readBucketLock = createBucketLockReader(options);
    if (setting !== 'off')
      throw new VaultUnfit(
        `the server of ${url} does not say its time, from which a lock is counted`,
        'Let the server, or the proxy before it, send the header Date.',
      );

    const at = `--bucket ${bucket}${endpoint === undefined ? '' : ` --endpoint-url ${endpoint}`}`;
    throw new VaultUnfit(
      `the bucket of ${url} has no Object Lock, but its \`objectLock\` in the config needs it`,
      `Run \`aws s3api put-bucket-versioning ${at} --versioning-configuration Status=Enabled\`, then \`aws s3api put-object-lock-configuration ${at} --object-lock-configuration ObjectLockEnabled=Enabled\`. Some servers allow it only for a new bucket: \`aws s3api create-bucket ${at} --object-lock-enabled-for-bucket\`.`,
    );
  };
}
