import { GetObjectCommand, HeadObjectCommand } from '@aws-sdk/client-s3';
import { MemberRefused, MemberUnavailable } from '#core/members/delivery.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createS3BucketContext } from '../s3/bucket.ts';
import { createColdError, isColdRefusal } from '../s3/cold.ts';
import { getHttpStatus, hasErrorName } from '../s3/errors.ts';
import { getMemberObjectParams, type MemberBucket } from './bucket.ts';
import { createTimestampedCanary, writeCanary } from './check.ts';
import { formatS3Error, translateMemberS3Error, WAIT_REMEDY, withS3Retry } from './errors.ts';

/**
 * Streams an object from the member's bucket. Returns undefined for 404, and for 403, which S3 returns for a missing
 * object if we may not list. A broken stream is not resumed: the caller hashes the bytes, so it starts over.
 */
export async function streamMemberObjectIfReadable(
  target: MemberBucket,
  key: string,
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array> | undefined> {
  try {
    const sendGetObject = () =>
      target.client.send(new GetObjectCommand(getMemberObjectParams(target, key)), { abortSignal: signal });
    const { Body } = await withS3Retry(target, signal, sendGetObject);
    // In Node the SDK's body is a stream of buffers; its type also covers browsers.
    return translateStreamErrors(target, Body as unknown as AsyncIterable<Uint8Array>, signal);
  } catch (error) {
    signal.throwIfAborted();
    if (isColdRefusal(error)) {
      const cause = await createColdError(createS3BucketContext(target), { key }, error);
      throw new MemberUnavailable(cause.message, cause.remedy, { cause });
    }

    return throwUnlessMissingOrDenied(target, error);
  }
}

/** Undefined like `streamMemberObjectIfReadable`. It needs the same permission, and also works for an archived object. */
export async function readMemberObjectSize(
  target: MemberBucket,
  key: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  try {
    const sendHeadObject = () =>
      target.client.send(new HeadObjectCommand(getMemberObjectParams(target, key)), { abortSignal: signal });
    return (await withS3Retry(target, signal, sendHeadObject)).ContentLength;
  } catch (error) {
    signal.throwIfAborted();
    // The answer to HEAD has no body, so the operator's expired token would pass for a refusal by the member.
    if (getHttpStatus(error) === 400) {
      const message = `${target.url} has rejected a request for ${key} without a reason: ${formatS3Error(error)}`;
      throw new MemberUnavailable(message, 'If this lasts, check the operator’s credentials.', { cause: error });
    }
    return throwUnlessMissingOrDenied(target, error);
  }
}

function throwUnlessMissingOrDenied(target: MemberBucket, error: unknown): undefined {
  const translated = translateMemberS3Error(target, error);
  const isMissingOrDenied = translated instanceof MemberRefused && [403, 404].includes(getHttpStatus(error) ?? 0);
  if (isMissingOrDenied && !hasErrorName(error, 'NoSuchBucket')) return undefined;
  throw translated;
}

/** Whether we can read a canary back as it was written. */
export async function probeReadBack(target: MemberBucket, now: Date, signal: AbortSignal): Promise<boolean> {
  const canary = createTimestampedCanary(now);
  await writeCanary(target, canary, signal);
  const chunks = await streamMemberObjectIfReadable(target, canary.key, signal);
  if (chunks === undefined) return false;
  return sha256(Buffer.concat(await Array.fromAsync(chunks))) === canary.sha256;
}

async function* translateStreamErrors(target: MemberBucket, body: AsyncIterable<Uint8Array>, signal: AbortSignal) {
  try {
    for await (const chunk of body) {
      signal.throwIfAborted();
      yield chunk;
    }
  } catch (error) {
    signal.throwIfAborted();
    const detail = formatS3Error(error);
    throw new MemberUnavailable(`the connection to ${target.url} broke: ${detail}`, WAIT_REMEDY, {
      cause: error,
    });
  }
}
