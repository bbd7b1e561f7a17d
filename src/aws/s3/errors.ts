import { types } from 'node:util';
import { LedgerholdError } from '../../core/errors.ts';
import { VaultUnavailable } from '../../core/vault.ts';
import type { S3Bucket } from './bucket.ts';

/** What errors of the SDK and of the network have in common. */
interface Refusal extends Error {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly attempts?: number };
  readonly code?: string;
}

const CREDENTIALS = 'Give this process AWS credentials that are valid now (`aws sts get-caller-identity` shows whose).';
const REGION = 'Write the region of the bucket into the configuration.';
const NETWORK = 'Check the network, the proxy and the endpoint from this machine; then run again.';

const CERTIFICATE =
  'Start this process with NODE_EXTRA_CA_CERTS=FILE, the certificate (PEM) of the authority that this server’s own is from.';

const PROXY = 'Let the proxy let this host through, or name the host in NO_PROXY if it is reached without one.';

/** The message of the SDK's plain error if neither config nor environment names a Region. */
const NO_REGION = 'Region is missing';

/** What a person can do, by the error's name or the code of a network error. */
const remedies: Readonly<Record<string, string>> = {
  NoSuchBucket: 'Create the bucket, or correct its name and region in the configuration.',
  PermanentRedirect: REGION,
  AuthorizationHeaderMalformed: REGION,
  IllegalLocationConstraintException: REGION,
  InvalidAccessKeyId: CREDENTIALS,
  XAdminUserNotFound: CREDENTIALS,
  SignatureDoesNotMatch: CREDENTIALS,
  ExpiredToken: CREDENTIALS,
  CredentialsProviderError: CREDENTIALS,
  RequestTimeTooSkewed: 'Set the clock of this machine: S3 refuses requests more than 15 minutes off.',
  SlowDown: 'Run again later: S3 asked us to slow down, also at the last retry.',
  ConditionalRequestConflict: 'Run again: another writer was at the same object.',
  BadDigest: 'Check memory and network of this machine: what S3 received is not what we sent.',
  EntityTooLarge: 'Give this server smaller objects, or use one that takes 50 TB as S3 does.',
  NoSuchUpload: 'Run again. A sweep removed this upload while it was being written: let sweeps remove only older ones.',
  InvalidRequest: 'See what the message names; a vault on AWS needs a bucket with versioning and Object Lock.',
  InvalidObjectState: 'Bring the object back from its archive class (`aws s3api restore-object`), and run again.',
  KMSInvalidStateException: 'Enable the KMS key of the vault.',
  ENOTFOUND: NETWORK,
  EAI_AGAIN: NETWORK,
  ECONNREFUSED: NETWORK,
  ECONNRESET: NETWORK,
  EPIPE: NETWORK,
  EHOSTUNREACH: NETWORK,
  ENETUNREACH: NETWORK,
  TimeoutError: NETWORK,
  ERR_PROXY_TUNNEL: PROXY,
  EPROTO: 'Write http:// before the endpoint if it has no TLS, and https:// if it has.',
  DEPTH_ZERO_SELF_SIGNED_CERT: CERTIFICATE,
  SELF_SIGNED_CERT_IN_CHAIN: CERTIFICATE,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: CERTIFICATE,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: CERTIFICATE,
  [NO_REGION]: `${REGION} With a server of your own it is the one that the server is set to.`,
};

/** Awaits a call to S3. Throws `VaultUnavailable` with a remedy if it fails, or the reason of `signal`. */
export async function onS3<T>(bucket: S3Bucket, answer: Promise<T>, signal?: AbortSignal): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    signal?.throwIfAborted();
    throw unavailable(bucket, error);
  }
}

/** Like `onS3`, but resolves to undefined for errors called `name`. */
export async function unlessS3<T>(bucket: S3Bucket, name: string, answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (isCalled(error, name)) return undefined;
    throw unavailable(bucket, error);
  }
}

/** Translates an error of a call to S3. Returns errors unchanged that are not S3's or the network's. */
export function unavailable(bucket: S3Bucket, error: unknown): unknown {
  if (!isRefusal(error)) return error;
  const name = error.code ?? error.name;
  const remedy =
    remedies[error.name] ?? remedies[name] ?? remedies[error.message] ?? remedyByStatus(bucket, statusOf(error));
  const status = statusOf(error) === undefined ? '' : `, HTTP ${statusOf(error)}`;
  return new VaultUnavailable(`${bucket.url} refused: ${error.message} (${name}${status})`, remedy, { cause: error });
}

export const isCalled = (error: unknown, ...names: readonly string[]): boolean =>
  types.isNativeError(error) && names.includes(error.name);

/**
 * The status that S3 documents for an error ("Error responses", S3 API reference). An error may come inside a 200 when S3
 * copies or completes an upload, and the SDK then reports 503.
 */
export function statusOf(error: unknown): number | undefined {
  const { $metadata, name } = error as Refusal;
  const status = $metadata?.httpStatusCode;
  return status === 503 ? (MEANT[name] ?? status) : status;
}

const MEANT: Readonly<Record<string, number>> = {
  AccessDenied: 403,
  ConditionalRequestConflict: 409,
  InvalidRequest: 400,
  NoSuchKey: 404,
  NoSuchUpload: 404,
  PreconditionFailed: 412,
};

/** How often the SDK made the call that failed. */
export const attemptsOf = (error: unknown): number => (error as Refusal).$metadata?.attempts ?? 1;

/** An error of S3 or of the network. Any other error is a bug, or the reason of a signal. */
export function isRefusal(error: unknown): error is Refusal {
  if (!types.isNativeError(error) || error instanceof LedgerholdError) return false;
  return '$metadata' in error || 'code' in error || error.name in remedies || error.message === NO_REGION;
}

function remedyByStatus({ account, at }: S3Bucket, status: number | undefined): string {
  if (status === 403) {
    const owner = account === undefined ? '' : `, and see that account ${account} owns it`;
    return `Allow this identity s3:GetObject, s3:PutObject, s3:ListBucket (and its KMS key) on ${at.Bucket}${owner}.`;
  }
  if (status === 301) return REGION;
  if (status === 401) return CREDENTIALS;
  if (status === undefined) return NETWORK;
  return status >= 500 ? 'Run again later: the fault is with S3.' : 'Look the error up in the S3 API reference.';
}
