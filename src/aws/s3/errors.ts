import { types } from 'node:util';
import { LedgerholdError } from '#core/errors.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { isServerOutage } from '#io/async/outages.ts';
import { type ResponseHead } from '#io/async/pushback.ts';
import { findProxyProduct } from '#io/http/gateway.ts';
import { GatewayAnswer } from '#io/http/store-answers.ts';
import { translateAwsError } from '../clients/translate-error.ts';
import type { S3Bucket } from './bucket.ts';

/** What errors of the SDK and of the network have in common. */
interface SdkError extends Error {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly attempts?: number };
  readonly $response?: SdkResponse;
  readonly Code?: string;
  readonly code?: string;
}

export interface SdkResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string>>;
}

export const toResponseHead = ({ statusCode, headers }: SdkResponse): ResponseHead => ({
  status: statusCode,
  headers: new Map(Object.entries(headers)),
});

const CREDENTIALS_REMEDY =
  'Give this process AWS credentials that are valid now (`aws sts get-caller-identity` shows whose), or correct the bucket’s `credentials`.';
const REGION_REMEDY = 'Write the region of the bucket into the config.';
const NETWORK_REMEDY = 'Check the network, the proxy and the endpoint from this machine; then run again.';

const CERTIFICATE_REMEDY =
  'Start this process with NODE_EXTRA_CA_CERTS=FILE, the certificate (PEM) of the authority that this server’s own is from.';

const SLOW_DOWN_REMEDY = 'Run again later: S3 asked us to slow down, also at the last retry.';

const PROXY_REMEDY = 'Let the proxy let this host through, or name the host in NO_PROXY if it is reached without one.';

/** The message of the SDK's plain error if neither config nor environment names a Region. */
const NO_REGION = 'Region is missing';

/** Remedies, by error name or network error code. */
const remedies: Readonly<Record<string, string>> = {
  NoSuchBucket: 'Create the bucket, or correct its name and region in the config.',
  PermanentRedirect: REGION_REMEDY,
  AuthorizationHeaderMalformed: REGION_REMEDY,
  IllegalLocationConstraintException: REGION_REMEDY,
  InvalidAccessKeyId: CREDENTIALS_REMEDY,
  XAdminUserNotFound: CREDENTIALS_REMEDY,
  SignatureDoesNotMatch: CREDENTIALS_REMEDY,
  ExpiredToken: CREDENTIALS_REMEDY,
  CredentialsProviderError: CREDENTIALS_REMEDY,
  RequestTimeTooSkewed: 'Set the clock of this machine: S3 refuses requests more than 15 minutes off.',
  SlowDown: SLOW_DOWN_REMEDY,
  ConditionalRequestConflict: 'Run again: another writer was at the same object.',
  BadDigest: 'Check memory and network of this machine: what S3 received is not what we sent.',
  EntityTooLarge: 'Give this server smaller objects, or use one that takes 50 TB as S3 does.',
  NoSuchUpload: 'Run again. A sweep removed this upload while it was being written: let sweeps remove only older ones.',
  InvalidRequest: 'See what the message names; a vault on AWS needs a bucket with versioning and Object Lock.',
  // S3 puts a prefix before the codes of KMS.
  'KMS.DisabledException': 'Enable the KMS key of the vault.',
  'KMS.KMSInvalidStateException': 'Cancel the deletion of the vault’s KMS key, and enable it.',
  'KMS.NotFoundException': 'Check that the KMS key of the vault exists in the bucket’s Region.',
  ENOTFOUND: NETWORK_REMEDY,
  EAI_AGAIN: NETWORK_REMEDY,
  ECONNREFUSED: NETWORK_REMEDY,
  ECONNRESET: NETWORK_REMEDY,
  EPIPE: NETWORK_REMEDY,
  EHOSTUNREACH: NETWORK_REMEDY,
  ENETUNREACH: NETWORK_REMEDY,
  TimeoutError: NETWORK_REMEDY,
  ERR_PROXY_TUNNEL: PROXY_REMEDY,
  EPROTO: 'Write http:// before the endpoint if it has no TLS, and https:// if it has.',
  DEPTH_ZERO_SELF_SIGNED_CERT: CERTIFICATE_REMEDY,
  SELF_SIGNED_CERT_IN_CHAIN: CERTIFICATE_REMEDY,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: CERTIFICATE_REMEDY,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: CERTIFICATE_REMEDY,
  [NO_REGION]: `${REGION_REMEDY} With a server of your own it is the one that the server is set to.`,
};

/** Awaits a call to S3. Throws `VaultUnavailable` with a remedy if it fails, or the reason of `signal`. */
export async function awaitS3AndTranslateErrors<T>(
  bucket: S3Bucket,
  request: Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  try {
    return await request;
  } catch (error) {
    signal?.throwIfAborted();
    throw translateS3Error(bucket, error);
  }
}

/** Like `awaitS3AndTranslateErrors`, but resolves to undefined if the error has the given `ignoredErrorName`. */
export async function callS3IgnoringError<T>(
  bucket: S3Bucket,
  ignoredErrorName: string,
  request: Promise<T>,
): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (hasErrorName(error, ignoredErrorName)) return undefined;
    throw translateS3Error(bucket, error);
  }
}

/**
 * Wraps an S3 or network error in `VaultUnavailable` with a remedy. Other errors are returned unchanged. `actions`: the
 * permissions that the request needs, if not those of every backup.
 */
export function translateS3Error(bucket: S3Bucket, error: unknown, actions?: string): unknown {
  if (error instanceof GatewayAnswer)
    return new VaultUnavailable(`in front of ${bucket.url}, ${error.message}`, error.remedy, { cause: error });
  if (!isS3OrNetworkError(error)) return error;

  const remedy =
    findChangedRequestRemedy(error) ??
    remedies[error.name] ??
    remedies[error.code ?? ''] ??
    remedies[error.message] ??
    getRemedyForStatus(bucket, getHttpStatus(error), actions);
  return translateAwsError(error, {
    toError: ({ reason }) => new VaultUnavailable(`${bucket.url} refused: ${reason}`, remedy),
  });
}

/** A proxy that changes a signed header or the method breaks the signature. The response to HEAD has no error code. */
function findChangedRequestRemedy(error: SdkError): string | undefined {
  const isUnexplained = getHttpStatus(error) === 403 && error.Code === undefined;
  const maySignatureDiffer = error.name === 'SignatureDoesNotMatch' || isUnexplained;
  const product = error.$response && findProxyProduct(toResponseHead(error.$response).headers);
  if (!maySignatureDiffer || product === undefined) return undefined;

  return `The request went through a proxy (${product}), which must not change its Host and Range headers or its method (nginx: proxy_set_header Host $http_host, and proxy_cache off). If it changes none, check the credentials and their permissions.`;
}

export const hasErrorName = (error: unknown, ...names: readonly string[]): boolean =>
  types.isNativeError(error) && names.includes(error.name);

/**
 * The status that S3 documents for an error ("Error responses", S3 API reference). An error may come inside a 200 when S3
 * copies or completes an upload, and the SDK then reports 503.
 */
export function getHttpStatus(error: unknown): number | undefined {
  const { $metadata, name } = error as SdkError;
  const status = $metadata?.httpStatusCode;
  return status === 503 ? (DOCUMENTED_STATUS[name] ?? status) : status;
}

/** Whether the server denies or lacks the request. */
export const isDeniedOrUnsupported = (error: unknown): boolean =>
  [400, 403, 404, 405, 501].includes(getHttpStatus(error) ?? 0);

const DOCUMENTED_STATUS: Readonly<Record<string, number>> = {
  AccessDenied: 403,
  ConditionalRequestConflict: 409,
  InvalidObjectState: 403,
  InvalidRequest: 400,
  NoSuchKey: 404,
  NoSuchUpload: 404,
  PreconditionFailed: 412,
};

/** How many attempts were made before the call failed. */
export const getAttemptCount = (error: unknown): number => (error as SdkError).$metadata?.attempts ?? 1;

/** Counts our own repeats too, because any earlier attempt of a write may have succeeded. */
export function addEarlierAttempts(error: unknown, count: number): void {
  if (count > 0) Object.assign((error as SdkError).$metadata ?? {}, { attempts: getAttemptCount(error) + count });
}

/** Whether waiting can help. An expired token can be renewed in its file, but not in this process's environment. */
export function isS3Outage(error: unknown): boolean {
  if (!isS3OrNetworkError(error) || error.name in DOCUMENTED_STATUS) return false;
  return error.name === 'ExpiredToken' ? process.env['AWS_SESSION_TOKEN'] === undefined : isServerOutage(error);
}

/** Any error that is not from S3 or the network is a bug or an abort reason. */
export function isS3OrNetworkError(error: unknown): error is SdkError {
  if (!types.isNativeError(error) || error instanceof LedgerholdError) return false;
  return '$metadata' in error || 'code' in error || error.name in remedies || error.message === NO_REGION;
}

function getRemedyForStatus(
  { account, at, lockFor, onLockRefused }: S3Bucket,
  status: number | undefined,
  actions = `s3:GetObject, s3:PutObject, ${lockFor === undefined || onLockRefused !== undefined ? '' : 's3:PutObjectRetention, '}s3:ListBucket`,
): string {
  if (status === 403) {
    const owner = account === undefined ? '' : `, and see that account ${account} owns it`;
    return `Allow this identity ${actions} (and its KMS key) on ${at.Bucket}${owner}.`;
  }
  if (status === 301) return REGION_REMEDY;
  if (status === 401) return CREDENTIALS_REMEDY;
  if (status === 429) return SLOW_DOWN_REMEDY;
  if (status === undefined) return NETWORK_REMEDY;
  return status >= 500 ? 'Run again later: the fault is with S3.' : 'Look the error up in the S3 API reference.';
}
