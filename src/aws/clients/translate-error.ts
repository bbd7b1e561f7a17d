import { isNativeError } from 'node:util/types';
import { adviseOnDenial, type Denial } from '#core/aws/denial.ts';
import { getErrorCode, LedgerholdError } from '#core/errors.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import { formatDenial, readDenial } from './read-denial.ts';
import { redactAwsMessage } from './redact.ts';

/** What is known of a failed call to AWS. */
export interface AwsFailure {
  /** The name of the SDK's error, without the suffix `Fault`, which only some of RDS's own codes have. */
  readonly code: string;
  /** Undefined if there was no response. */
  readonly status: number | undefined;
  /** Whether the same call may succeed later. */
  readonly isTransient: boolean;
  /** One line with AWS's message, the code, the action and the request id. It has no secret. */
  readonly reason: string;
  /** The part of `reason` that differs from call to call. See `omitCallDetails`. */
  readonly callDetails: string;
  readonly denial: Denial | undefined;
}

/** How the failures of a call become our errors. */
export interface ErrorRules {
  /** Chooses the error. For a denial, its remedy says how the caller gets a permission that it lacks. */
  readonly toError: (failure: AwsFailure) => LedgerholdError;
  /** The codes that a retry cannot fix, besides denials. Default: every response below 500, except throttling. */
  readonly permanentCodes?: readonly string[];
  /** The service's errors may quote a secret, so their messages are not passed on. */
  readonly mayQuoteSecrets?: boolean;
}

interface SdkError extends Error {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly requestId?: string };
  /** From `createAwsClient`. */
  readonly $action?: string;
  /** From `createAwsClient`: the service was silent, so the message is ours, and names the endpoint. */
  readonly $isUnanswered?: boolean;
}

/** The service has done nothing, so the call is safe to repeat. */
const THROTTLED = /^(Throttling|RequestLimitExceeded|RequestThrottled|TooManyRequests)(Exception)?$/;

/** Also the codes with which other services pass on a denial by KMS. */
const DENIED = /^(KMS\.?)?AccessDenied(Exception)?$|^UnauthorizedOperation$/;

/** The SDK's names for a response without an error document, such as one to HEAD. */
const NO_CODE = /^(403|Forbidden|Unknown|UnknownError)$/;

/** All that Secrets Manager says if the caller may not use the secret's key. */
const KMS_DENIED = 'Access to KMS is not allowed';

/** All that S3 says if a copy between Regions arrives through a VPC endpoint. */
const CROSS_REGION_REFUSED = /VPC endpoints do(?: not|n.t) support cross-region requests/i;

/** For a call that both the stack's roles and people make. */
export const MISSING_PERMISSION_REMEDY =
  'Allow this role the action. If the role belongs to the stack, deploy the stack again: that restores its permissions.';

export const getAwsErrorCode = (error: unknown): string =>
  isNativeError(error) || error instanceof Error ? error.name.replace(/Fault$/, '') : '';

export const isThrottled = (error: unknown): boolean => THROTTLED.test(getAwsErrorCode(error));

/** Makes a call to AWS, and translates its error. */
export async function callAws<Output>(rules: ErrorRules, call: () => Promise<Output>): Promise<Output> {
  try {
    return await call();
  } catch (error) {
    throw translateAwsError(error, rules);
  }
}

/** Like `callAws`, but resolves to undefined if the call fails with this code. */
export async function callAwsIgnoringError<Output>(
  rules: ErrorRules,
  ignoredCode: string | undefined,
  call: () => Promise<Output>,
): Promise<Output | undefined> {
  try {
    return await call();
  } catch (error) {
    if (getAwsErrorCode(error) === ignoredCode?.replace(/Fault$/, '')) return undefined;
    throw translateAwsError(error, rules);
  }
}

/**
 * Converts an error of the SDK to ours. After a denial, `findDenial` finds its facts in the result, whose remedy fits the
 * kind of policy. Our own errors, such as a failure of the credentials, are returned unchanged.
 */
export function translateAwsError(error: unknown, rules: ErrorRules): unknown {
  const isError = isNativeError(error) || error instanceof Error;
  if (!isError || error instanceof LedgerholdError) return error;

  const failure = readAwsFailure(error, rules);
  const translated = rules.toError(failure);
  const cause = rules.mayQuoteSecrets === true ? withMessage(error, failure.reason) : error;
  Object.defineProperties(translated, { cause: { value: cause }, callDetails: { value: failure.callDetails } });

  const { denial } = failure;
  if (denial === undefined) return translated;
  return Object.assign(translated, { denial, remedy: adviseOnDenial(denial, translated.remedy) });
}

/** A copy with only the fields by which callers classify an error. */
function withMessage(error: SdkError, message: string): Error {
  return Object.assign(new Error(message), { name: error.name, code: getErrorCode(error), $metadata: error.$metadata });
}

/** For callers that report a failure without an error of their own. */
export function readAwsFailure(error: SdkError, rules: Omit<ErrorRules, 'toError'> = {}): AwsFailure {
  const code = getAwsErrorCode(error);
  const status = error.$metadata?.httpStatusCode;
  const message = redactAwsMessage(error.message);

  const stated = readDenial(message) ?? readKeyDenial(message, error.$action) ?? readEndpointRefusal(message);
  const action = stated?.action ?? error.$action;
  const isDenied = stated !== undefined || DENIED.test(code) || (status === 403 && NO_CODE.test(code));
  const denial = isDenied ? { isExplicit: false, ...stated, action, requestId: error.$metadata?.requestId } : undefined;

  const isRefusedByStatus = status !== undefined && status < 500 && !THROTTLED.test(code);
  const isPermanent = isDenied || (rules.permanentCodes?.includes(code) ?? isRefusedByStatus);

  const mayQuoteSecrets = rules.mayQuoteSecrets === true && error.$isUnanswered !== true;
  const text = mayQuoteSecrets ? stated && formatDenial(stated) : message;
  return { code, status, isTransient: !isPermanent, ...describeFailure(error, action, text), denial };
}

function describeFailure(
  error: SdkError,
  action: string | undefined,
  text: string = '',
): Pick<AwsFailure, 'reason' | 'callDetails'> {
  const { httpStatusCode: status, requestId } = error.$metadata ?? {};

  let callDetails = '';
  if (action !== undefined && !text.includes(action)) callDetails += `, ${action}`;
  if (requestId !== undefined) callDetails += `, request ID ${requestId}`;

  const code = getErrorCode(error) ?? getAwsErrorCode(error);
  const details = `${code}${status === undefined ? '' : `, HTTP ${status}`}${callDetails}`;
  return { reason: text === '' ? details : `${toPrintableLine(text)} (${details})`, callDetails };
}

const readEndpointRefusal = (message: string): Denial | undefined =>
  CROSS_REGION_REFUSED.test(message) ? { isExplicit: false, isCrossRegionThroughEndpoint: true } : undefined;

function readKeyDenial(message: string, call: string | undefined): Denial | undefined {
  if (!message.includes(KMS_DENIED)) return undefined;

  // Writing a secret needs both actions, and the message does not say which is denied.
  const isWrite = call === 'secretsmanager:PutSecretValue';
  return { action: isWrite ? 'kms:GenerateDataKey or kms:Decrypt' : 'kms:Decrypt', isExplicit: false };
}
