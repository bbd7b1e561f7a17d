import { markPushback, type Pushback, type ResponseHead, readPushback } from '../async/pushback.ts';
import { describeGatewayAnswer, isGatewayStatus } from './gateway.ts';

/** A proxy has answered in the place of an object store. It stands in for the SDK's error, and is translated like one. */
export class GatewayAnswer extends Error {
  override readonly name = 'GatewayAnswer';
  readonly status: number;
  readonly remedy: string;

  constructor(response: ResponseHead) {
    const { text, remedy } = describeGatewayAnswer(response);
    super(text);
    this.status = response.status;
    this.remedy = remedy;
    markPushback(this, readPushback(response));
  }
}

/** The headers of S3, Azure and Google. A proxy's own page has none of them. */
const STORE_HEADER = /^x-(amz(?!-cf-|n-trace)|ms-|goog-|guploader-)/;
/** A store sends these only with an error document. */
const LIMIT_STATUSES: readonly number[] = [413, 429, 503];

/** Decides by the headers, because a response to HEAD has no body, and the body of a download belongs to its reader. */
export function findGatewayAnswer(response: ResponseHead): GatewayAnswer | undefined {
  const { status, headers } = response;
  const type = headers.get('content-type') ?? '';
  const isWebPage = type.includes('html') && headers.get('content-length') !== '0';
  const isBareRefusal = !/xml|json/.test(type) && (isGatewayStatus(status) || LIMIT_STATUSES.includes(status));
  if (!isWebPage && !isBareRefusal) return undefined;

  return [...headers.keys()].some((name) => STORE_HEADER.test(name)) ? undefined : new GatewayAnswer(response);
}

/** The error codes of S3 and Azure. Google answers 429. */
const THROTTLING_CODES =
  /^(SlowDown|ServerBusy|TooManyRequests(Exception)?|RequestLimitExceeded|(KMS\.)?Throttling(Exception)?)$/;

/** For the store's own answer. Its 503 is a fault, unless its error code or `Retry-After` says otherwise. */
export function readStorePushback(response: ResponseHead, errorCode: string | undefined): Pushback | undefined {
  const pushback = readPushback(response, THROTTLING_CODES.test(errorCode ?? ''));
  const isFault = pushback?.kind === 'busy' && errorCode !== undefined && pushback.retryAfterSeconds === undefined;

  return isFault ? undefined : pushback;
}
