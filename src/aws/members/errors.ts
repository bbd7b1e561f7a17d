import { DeliveryRoleUnusable, MemberRefused, MemberUnavailable } from '../../core/members/delivery.ts';
import type { MemberFault } from '../../core/members/members.ts';
import { withRetry } from '../../io/async/retry.ts';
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
const MAX_WAITS_MS = [400, 800, 1600, 3200, 6400];

/**
 * Retries a call on transient errors, with exponential backoff. Jitter keeps calls that failed together from retrying
 * together. Rejects with S3's last error, or the reason of `signal`.
 */
export async function withS3Retry<T>(
  { pace }: Pick<MemberBucket, 'pace'>,
  signal: AbortSignal | undefined,
  call: (attempt: number) => Promise<T>,
  shouldRetry: (error: unknown) => boolean = isRetryableS3Error,
): Promise<T> {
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
    delays: MAX_WAITS_MS,
    pause: (milliseconds) => pace.wait(pace.random() * milliseconds, signal),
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
  if (isCredentialsOrClockError(error))
    return new DeliveryRoleUnusable(`${target.url} rejects the operator’s login: ${detail}`, CALLER_REMEDY, {
      cause: error,
    });
  // NoSuchUpload means that a call whose response was lost completed the upload, or that someone aborted it. The next
  // delivery finds out which happened.
  if (isRetryableS3Error(error) || hasErrorName(error, 'NoSuchUpload')) {
    return new MemberUnavailable(`${target.url} is not available: ${detail}`, WAIT_REMEDY, { cause: error });
  }
  return new MemberRefused(toMemberFault(target, error, detail), { cause: error });
}

const CALLER_REMEDY = 'Only the operator can fix this: check its credentials, clock and delivery role.';
const WAIT_REMEDY = 'Wait: it is retried automatically, after longer and longer pauses.';
const WRONG_REGION_ERRORS = ['PermanentRedirect', 'AuthorizationHeaderMalformed', 'IllegalLocationConstraintException'];

function toMemberFault(target: MemberBucket, error: Error, detail: string): MemberFault {
  if (hasErrorName(error, 'NoSuchBucket')) return createNoSuchBucketFault(target);
  if (hasErrorName(error, ...WRONG_REGION_ERRORS) || getHttpStatus(error) === 301)
    return createWrongRegionFault(target, detail);
  // Without permission to use the key, S3 returns AccessDenied and names the KMS action in the message.
  if (error.name.startsWith('KMS') || /\bkms:/.test(error.message)) return createKeyUnusableFault(target, detail);
  return getHttpStatus(error) === 403 ? createAccessDeniedFault(target, detail) : createRefusedFault(target, detail);
}

export function formatS3Error(error: unknown): string {
  const { name, code, message } = error as Error & { code?: string };
  const status = getHttpStatus(error);
  return `${message} (${code ?? name}${status === undefined ? '' : `, HTTP ${status}`})`;
}
