import { isLimitOnCaller } from '#core/aws/denial.ts';
import { DeliveryRoleUnusable, MemberRefused, MemberUnavailable } from '#core/members/delivery.ts';
import type { MemberFault } from '#core/members/members.ts';
import { createPacer, type Pacer } from '#io/async/pacer.ts';
import { withRetry } from '#io/async/retry.ts';
import { GatewayAnswer } from '#io/http/store-answers.ts';
import { readAwsFailure, translateAwsError } from '../clients/translate-error.ts';
import { getHttpStatus, hasErrorName, isS3OrNetworkError } from '../s3/errors.ts';
import type { MemberBucket } from './bucket.ts';
import {
  createAccessDeniedFault,
  createKeyUnusableFault,
  createNoSuchBucketFault,
  createRefusedFault,
  createWrongRegionFault,
} from './faults.ts';

/** Upper bounds of the delays between six attempts. With jitter, the average delay is half as long. */
const MAX_DELAYS_SECONDS = [0.4, 0.8, 1.6, 3.2, 6.4];
/** A bucket that serves nothing for so long is left to the next delivery, so that it does not use up this one’s time. */
const PATIENCE_SECONDS = 12;

const pacers = new WeakMap<object, Pacer>();

/**
 * Retries a call on transient errors, with exponential backoff. Jitter keeps calls that failed together from retrying
 * together. Rejects with S3's last error, or the reason of `signal`.
 */
export async function withS3Retry<T>(
  target: Pick<MemberBucket, 'pace' | 'url'>,
  signal: AbortSignal | undefined,
  call: (attempt: number) => Promise<T>,
  shouldRetry: (error: unknown) => boolean = isRetryableS3Error,
): Promise<T> {
  const { pace, url } = target;
  const pacer = pacers.getOrInsertComputed(target, () => createPacer(url));

  const callUnlessAborted = async (attempt: number) => {
    signal?.throwIfAborted();
    try {
      return await call(attempt);
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    }
  };
  return withRetry(callUnlessAborted, {
    delays: MAX_DELAYS_SECONDS,
    patienceSeconds: PATIENCE_SECONDS,
    jitter: (seconds) => pace.random() * seconds,
    pause: (seconds) => pace.wait(seconds * 1000, signal),
    pacer,
    signal,
    isRetryable: (error) => signal?.aborted !== true && shouldRetry(error),
  });
}

const CORRUPTED_IN_TRANSIT_ERRORS = ['BadDigest', 'XAmzContentSHA256Mismatch', 'IncompleteBody'];
const BUSY_ERRORS = ['RequestTimeout', 'KMS.ThrottlingException', 'TemporaryRedirect'];

/** Whether a retry may succeed: after an incomplete response, a race, throttling or a server error. */
export function isRetryableS3Error(error: unknown): boolean {
  if (!isS3OrNetworkError(error)) return false;
  if (isCredentialsOrClockError(error)) return false;
  const status = getHttpStatus(error);
  if (status === undefined || status >= 500) return true;
  return [408, 409, 429].includes(status) || hasErrorName(error, ...CORRUPTED_IN_TRANSIT_ERRORS, ...BUSY_ERRORS);
}

const CALLER_ERRORS = [
  'InvalidAccessKeyId',
  'SignatureDoesNotMatch',
  'ExpiredToken',
  'InvalidToken',
  'TokenRefreshRequired',
  'CredentialsProviderError',
  'RequestTimeTooSkewed',
];

const isCredentialsOrClockError = (error: unknown): boolean => hasErrorName(error, ...CALLER_ERRORS);

/** Translates an error from a call to a member's bucket. Errors that are not from S3 are returned unchanged. */
export function translateMemberS3Error(target: MemberBucket, error: unknown): unknown {
  if (!isS3OrNetworkError(error)) return error;
  const detail = formatS3Error(error);
  // The member can do nothing about the operator's policies, and must not be suspended for them.
  const { denial } = readAwsFailure(error);
  if (isCredentialsOrClockError(error) || isLimitOnCaller(denial)) {
    const rejected = denial?.isCrossRegionThroughEndpoint === true ? 'network route' : 'login';
    const message = `${target.url} rejects the operator’s ${rejected}: ${detail}`;
    return translateAwsError(error, { toError: () => new DeliveryRoleUnusable(message, CALLER_REMEDY) });
  }
  // NoSuchUpload means that a call whose response was lost completed the upload, or that someone aborted it. The next
  // delivery finds out which happened.
  if (isRetryableS3Error(error) || hasErrorName(error, 'NoSuchUpload')) {
    return new MemberUnavailable(`${target.url} is not available: ${detail}`, WAIT_REMEDY, { cause: error });
  }
  return new MemberRefused(toMemberFault(target, error, detail), { cause: error });
}

const CALLER_REMEDY = 'Only the operator can fix this: check its credentials, clock and delivery role.';
export const WAIT_REMEDY = 'If this lasts, check the network and the bucket’s server.';
const WRONG_REGION_ERRORS = ['PermanentRedirect', 'AuthorizationHeaderMalformed', 'IllegalLocationConstraintException'];

function toMemberFault(target: MemberBucket, error: Error, detail: string): MemberFault {
  if (error instanceof GatewayAnswer) return { ...createRefusedFault(target, detail), remedy: error.remedy };
  if (hasErrorName(error, 'NoSuchBucket')) return createNoSuchBucketFault(target);
  if (hasErrorName(error, ...WRONG_REGION_ERRORS) || getHttpStatus(error) === 301)
    return createWrongRegionFault(target, detail);
  // Without permission to use the key, S3 returns AccessDenied and names the KMS action in the message.
  if (error.name.startsWith('KMS') || /\bkms:/.test(error.message)) return createKeyUnusableFault(target, detail);
  return getHttpStatus(error) === 403 ? createAccessDeniedFault(target, detail) : createRefusedFault(target, detail);
}

export const formatS3Error = (error: unknown): string =>
  error instanceof GatewayAnswer ? error.message : readAwsFailure(error as Error).reason;
