import { getPacer } from '../async/pacer.ts';
import { getPushback, markPushback, readPushback } from '../async/pushback.ts';
import { createJitteredTiming, systemRetryTiming, withRetry } from '../async/retry.ts';
import { diagnoseGatewayAnswer } from './gateway.ts';
import type { Http, HttpResponse } from './http.ts';

/** Short, because the databases of the same backup wait for these calls. */
const PATIENCE_SECONDS = 30;
/** One more attempt shows whether a proxy's 503 was its rate limit, which requests that start together reach. */
const DELAYS = [0.5] as const;

/**
 * For clients that report a server that is down at once: repeats only the calls that a rate limit refuses. Resolves to
 * the last response, also if that is a refusal.
 */
export const withRateLimitRetry =
  (http: Http): Http =>
  async (url, call) => {
    let refusal: HttpResponse | undefined;
    const send = async (): Promise<HttpResponse> => {
      const response = await http(url, call);
      const pushback = readPushback(response);
      // A server's own 503 says that it is not ready.
      const isRateLimit = pushback?.kind === 'slow-down' || (pushback && diagnoseGatewayAnswer(response));
      if (!isRateLimit) return response;

      refusal = response;
      throw markPushback(new Error(`it answers ${response.status}`), pushback);
    };

    try {
      return await withRetry(send, {
        ...createJitteredTiming(systemRetryTiming, call?.signal),
        delays: DELAYS,
        patienceSeconds: PATIENCE_SECONDS,
        pacer: getPacer(URL.parse(url)?.origin ?? ''),
        isRetryable: (error) => getPushback(error) !== undefined,
      });
    } catch (error) {
      if (refusal === undefined || getPushback(error) === undefined) throw error;
      return refusal;
    }
  };
