import { DeliveryRoleUnusable, MemberRefused, MemberUnavailable } from '../../core/members/delivery.ts';
import type { MemberFault } from '../../core/members/members.ts';
import { isCalled, isRefusal, statusOf } from '../s3/errors.ts';
import type { MemberBucket } from './bucket.ts';
import { accessDenied, anotherRegion, keyUnusable, noSuchBucket, otherwiseRefused } from './faults.ts';

/** Six tries. The waits between them are at most 0.4, 0.8, 1.6, 3.2 and 6.4 s, and half of that on average. */
const TRIES = 6;
const FIRST_WAIT_MS = 400;

/**
 * Retries a call while its error can heal. The waits are random, so that many calls that failed together do not return
 * together. Rejects with S3's last error, or the reason of `signal`.
 */
export async function retry<T>(
  { pace }: Pick<MemberBucket, 'pace'>,
  signal: AbortSignal | undefined,
  call: (round: number) => Promise<T>,
  heals: (error: unknown) => boolean = canHeal,
): Promise<T> {
  for (let round = 1; ; round += 1) {
    signal?.throwIfAborted();
    try {
      return await call(round);
    } catch (error) {
      signal?.throwIfAborted();
      if (round === TRIES || !heals(error)) throw error;
    }
    await pace.wait(pace.random() * FIRST_WAIT_MS * 2 ** (round - 1), signal);
  }
}

const DAMAGED_ON_THE_WAY = ['BadDigest', 'XAmzContentSHA256Mismatch', 'IncompleteBody'];
const BUSY = ['RequestTimeout', 'KMS.ThrottlingException', 'TemporaryRedirect'];

/** Whether a retry can heal it: no complete answer, a race, or a fault of the server. */
export function canHeal(error: unknown): boolean {
  if (!isRefusal(error)) return false;
  if (isOurFault(error)) return false;
  const status = statusOf(error);
  if (status === undefined || status >= 500) return true;
  return [408, 409, 429].includes(status) || isCalled(error, ...DAMAGED_ON_THE_WAY, ...BUSY);
}

const OURS = [
  ...['InvalidAccessKeyId', 'SignatureDoesNotMatch', 'ExpiredToken', 'InvalidToken', 'TokenRefreshRequired'],
  ...['CredentialsProviderError', 'RequestTimeTooSkewed'],
];

/** Caused by our own credentials or clock. */
const isOurFault = (error: unknown): boolean => isCalled(error, ...OURS);

/** Translates an error of a call to a member's bucket. Returns errors unchanged that are not S3's. */
export function memberError(to: MemberBucket, error: unknown): unknown {
  if (!isRefusal(error)) return error;
  const said = textOf(error);
  if (isOurFault(error))
    return new DeliveryRoleUnusable(`${to.url} does not accept our credentials: ${said}`, MEND_OURS, { cause: error });
  // If an upload is gone, a call with a lost answer completed it, or somebody removed it. The next delivery finds out
  // which.
  if (canHeal(error) || isCalled(error, 'NoSuchUpload')) {
    return new MemberUnavailable(`${to.url} is not available: ${said}`, WAIT, { cause: error });
  }
  return new MemberRefused(faultOf(to, error, said), { cause: error });
}

const MEND_OURS = 'Check our own credentials, clock and delivery role. The member cannot fix this.';
const WAIT = 'Wait: it is retried automatically, after longer and longer pauses.';
const REGION = ['PermanentRedirect', 'AuthorizationHeaderMalformed', 'IllegalLocationConstraintException'];

function faultOf(to: MemberBucket, error: Error, said: string): MemberFault {
  if (isCalled(error, 'NoSuchBucket')) return noSuchBucket(to);
  if (isCalled(error, ...REGION) || statusOf(error) === 301) return anotherRegion(to, said);
  // Without the right to use the key S3 answers AccessDenied, and names the right in the message.
  if (error.name.startsWith('KMS') || /\bkms:/.test(error.message)) return keyUnusable(to, said);
  return statusOf(error) === 403 ? accessDenied(to, said) : otherwiseRefused(to, said);
}

export function textOf(error: unknown): string {
  const { name, code, message } = error as Error & { code?: string };
  const status = statusOf(error);
  return `${message} (${code ?? name}${status === undefined ? '' : `, HTTP ${status}`})`;
}
