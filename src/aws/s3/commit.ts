import { HeadObjectCommand, type PutObjectRequest } from '@aws-sdk/client-s3';
import { getObjectParams, type S3Bucket } from './bucket.ts';
import { getEncryptionParams, translateUploadError } from './encryption.ts';
import { callS3IgnoringError, getAttemptCount, getHttpStatus, isDeniedOrUnsupported } from './errors.ts';

/** The metadata key that identifies which write created an object, even if two writes have the same content. */
const WRITE_ID_METADATA = 'ledgerhold-write';

type NewObjectParams = Pick<
  PutObjectRequest,
  'Bucket' | 'Key' | 'Metadata' | 'ObjectLockMode' | 'ObjectLockRetainUntilDate'
>;

/** Parameters for creating an object, with this write's id in its metadata. */
export async function getNewObjectParams(bucket: S3Bucket, key: string, writeId: string): Promise<NewObjectParams> {
  const lock = await bucket.lockFor?.(key);
  return {
    ...getObjectParams(bucket, key),
    ...(await getEncryptionParams(bucket)),
    Metadata: { [WRITE_ID_METADATA]: writeId },
    ...(lock === undefined ? {} : { ObjectLockMode: lock.mode, ObjectLockRetainUntilDate: lock.retainUntil }),
  };
}

/** Sends the request that starts an object. If the server refuses a lock that is optional, sends it without the lock. */
export async function sendNewObject<Answer>(
  { onLockRefused }: S3Bucket,
  params: NewObjectParams,
  send: (params: NewObjectParams) => Promise<Answer>,
): Promise<Answer> {
  const { ObjectLockMode, ObjectLockRetainUntilDate: _, ...unlocked } = params;
  if (onLockRefused === undefined || ObjectLockMode === undefined) return send(params);

  try {
    return await send(params);
  } catch (error) {
    if (!isDeniedOrUnsupported(error)) throw error;
  }

  try {
    const answer = await send(unlocked);
    onLockRefused();
    return answer;
  } catch (error) {
    // The server has accepted the request if it finds the key taken.
    if (getHttpStatus(error) === 412) onLockRefused();
    throw error;
  }
}

/**
 * Runs the call that makes an object visible under its key. Resolves to false if another writer owns the key. After a
 * lost response, the SDK's retry may collide with our own object, so in unclear cases the stored write id decides.
 */
export async function tryCommitConditionalWrite(
  bucket: S3Bucket,
  key: string,
  writeId: string,
  call: () => Promise<unknown>,
) {
  try {
    await call();
    return true;
  } catch (error) {
    const taken = getHttpStatus(error) === 412;
    const certain = taken && getAttemptCount(error) === 1;
    if (!certain && mayHaveSucceeded(error) && (await readWriteId(bucket, key)) === writeId) return true;
    if (taken) return false;
    throw translateUploadError(bucket, error);
  }
}

/** The write may have worked if the connection broke, or if a retry finds the key taken or the upload gone. */
function mayHaveSucceeded(error: unknown): boolean {
  const status = getHttpStatus(error) ?? 500;
  return status >= 500 || status === 412 || status === 404;
}

async function readWriteId(bucket: S3Bucket, key: string): Promise<string | undefined> {
  const head = bucket.client.send(new HeadObjectCommand(getObjectParams(bucket, key)));
  return (await callS3IgnoringError(bucket, 'NotFound', head))?.Metadata?.[WRITE_ID_METADATA];
}
