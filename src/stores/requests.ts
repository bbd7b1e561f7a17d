import { getErrorCode } from '#core/errors.ts';
import { isServerOutage } from '#io/async/outages.ts';
import { getPacer } from '#io/async/pacer.ts';
import { getPushback, markPushback, type ResponseHead } from '#io/async/pushback.ts';
import { createJitteredTiming, systemRetryTiming, withRetry } from '#io/async/retry.ts';
import { findGatewayAnswer, readStorePushback } from '#io/http/store-answers.ts';
import type { Upload } from './object-store.ts';

/** Makes one request of an SDK whose own retries are off. Rejects with the SDK's error, or with `GatewayAnswer`. */
export type SendRequest = <T>(request: () => Promise<T>, signal?: AbortSignal) => Promise<T>;

/** `delays`: the seconds between attempts at a store that is down. */
export function createRequestSender(url: string, endpoint: string | undefined, delays: readonly number[]): SendRequest {
  const pacer = getPacer(`${url} ${endpoint}`, url);

  return (request, signal) => {
    const timing = createJitteredTiming(systemRetryTiming, signal);
    const send = () => request().catch((error: unknown) => Promise.reject(classifySdkError(error)));
    return withRetry(send, { ...timing, delays, pacer, isRetryable });
  };
}

/** Azure reports a listing that was cut off as `PARSE_ERROR`, with the status 200. */
const isRetryable = (error: unknown): boolean =>
  getPushback(error) !== undefined || isServerOutage(error) || getErrorCode(error) === 'PARSE_ERROR';

export const withRetriedRequests = (upload: Upload, send: SendRequest): Upload => ({
  ...upload,
  send: (request, stop) => upload.send((signal) => send(() => request(signal), signal), stop),
});

/** Throws `GatewayAnswer`. The SDKs take a web page with status 200 for an empty listing, or a finished upload. */
export function assertStoreAnswered(sdkResponse: unknown): void {
  const head = toResponseHead(sdkResponse);
  const answer = head && findGatewayAnswer(head);
  if (answer !== undefined) throw answer;
}

function classifySdkError(error: unknown): unknown {
  const head = toResponseHead(Object(error).response);
  if (head === undefined) return error;

  const pushback = readStorePushback(head, head.headers.get('x-ms-error-code'));
  return findGatewayAnswer(head) ?? markPushback(error as Error, pushback);
}

/** Google's headers and those of Azure's errors are iterable. Those of Azure's results have `toJson`. */
function toResponseHead(sdkResponse: unknown): ResponseHead | undefined {
  const { status, headers } = Object(sdkResponse) as {
    readonly status?: unknown;
    readonly headers?: Iterable<[string, string]> | { toJson(): Record<string, string> };
  };
  if (typeof status !== 'number' || headers === undefined) return undefined;

  const entries = 'toJson' in headers ? Object.entries(headers.toJson()) : Array.from(headers);
  return { status, headers: new Map(entries.map(([name, value]) => [name.toLowerCase(), value])) };
}
