import { HeadObjectCommand } from '@aws-sdk/client-s3';
import { atKey, type S3Bucket } from './bucket.ts';
import { attemptsOf, statusOf, unavailable, unlessS3 } from './errors.ts';

/** Metadata that shows which write made an object, even if two have the same bytes. */
const MARK = 'ledgerhold-write';

/** Parameters that begin an object, with the mark of this write. */
export function newObject(bucket: S3Bucket, key: string, mark: string) {
  const { lockFor, kmsKey } = bucket;
  const lock = lockFor?.(key);
  const encryption = { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: kmsKey, BucketKeyEnabled: true } as const;
  return {
    ...atKey(bucket, key),
    Metadata: { [MARK]: mark },
    ...(kmsKey === undefined ? {} : encryption),
    ...(lock === undefined ? {} : { ObjectLockMode: lock.mode, ObjectLockRetainUntilDate: lock.retainUntil }),
  };
}

/**
 * Makes the call that gives an object with this `mark` its key. Resolves to false if another writer has the key. If an
 * answer was lost, the retry may find our own object under the key. So in doubt this reads the mark of the object.
 */
export async function commit(bucket: S3Bucket, key: string, mark: string, call: () => Promise<unknown>) {
  try {
    await call();
    return true;
  } catch (error) {
    const taken = statusOf(error) === 412;
    const certain = taken && attemptsOf(error) === 1;
    if (!certain && mayHaveWorked(error) && (await markOf(bucket, key)) === mark) return true;
    if (taken) return false;
    throw unavailable(bucket, error);
  }
}

/** The write may have worked if the connection broke, or if a retry finds the key taken or the upload gone. */
function mayHaveWorked(error: unknown): boolean {
  const status = statusOf(error) ?? 500;
  return status >= 500 || status === 412 || status === 404;
}

async function markOf(bucket: S3Bucket, key: string): Promise<string | undefined> {
  const head = bucket.client.send(new HeadObjectCommand(atKey(bucket, key)));
  return (await unlessS3(bucket, 'NotFound', head))?.Metadata?.[MARK];
}
