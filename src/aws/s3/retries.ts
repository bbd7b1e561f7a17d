import type { Readable } from 'node:stream';
import { types } from 'node:util';
import type { S3Client } from '@aws-sdk/client-s3';
import { getErrorCode } from '#core/errors.ts';
import { isServerOutage, reportOutage } from '#io/async/outages.ts';
import { createPacer, type Pacer } from '#io/async/pacer.ts';
import { getPushback, markPushback } from '#io/async/pushback.ts';
import { createJitteredTiming, systemRetryTiming, withRetry } from '#io/async/retry.ts';
import { findGatewayAnswer, readStorePushback } from '#io/http/store-answers.ts';
import { hasErrorName, type SdkResponse, toResponseHead } from './errors.ts';

/** With jitter, at most 0.75 s in all. */
export const S3_RETRY_DELAYS = [0.03, 0.07, 0.13, 0.27] as const;

/** Write conflicts on a key, and data corrupted in transit. */
const TRANSIENT_ERRORS: readonly string[] = ['ConditionalRequestConflict', 'OperationAborted', 'BadDigest'];

interface SdkFailure {
  /** From S3's error document, which a response to HEAD lacks. */
  readonly Code?: string;
  readonly $response?: SdkResponse;
  readonly $metadata?: { readonly clockSkewCorrected?: boolean };
}

function isTransient(error: unknown): boolean {
  if (hasErrorName(error, 'AbortError')) return false;

  const isClockCorrected = (error as SdkFailure).$metadata?.clockSkewCorrected === true;
  const isPushback = getPushback(error) !== undefined;
  return isPushback || isClockCorrected || isServerOutage(error) || hasErrorName(error, ...TRANSIENT_ERRORS);
}

/** Replaces the SDK's retries with ours. No request of the client may have a stream as its body. */
export function useRetryPolicy(client: S3Client, nameServer: (input: object) => string): void {
  const pacers = new Map<string, Pacer>();

  client.middlewareStack.add(
    (next, context) => async (args) => {
      const server = nameServer(args.input);
      const pacer = pacers.getOrInsertComputed(server, () => createPacer(server));

      const send = (attempts: number) =>
        next(args).catch((error: unknown) => {
          // The retries of a silent server take minutes.
          if (hasErrorName(error, 'TimeoutError') && getErrorCode(error) === undefined) reportOutage(server, error);
          if (!types.isNativeError(error)) throw error;
          throw Object.assign(error, { $metadata: { ...(error as SdkFailure).$metadata, attempts } });
        });
      const { abortSignal } = (context.__smithy_context ?? {}) as { readonly abortSignal?: AbortSignal };
      const timing = createJitteredTiming(systemRetryTiming, abortSignal);

      return withRetry(send, { ...timing, delays: S3_RETRY_DELAYS, pacer, isRetryable: isTransient });
    },
    // The SDK signs after the middleware of this name, so each attempt is signed anew.
    { name: 'retryMiddleware', step: 'finalizeRequest', priority: 'high', override: true },
  );
}

/** Replaces the SDK's result for a proxy's answer with `GatewayAnswer`, and marks the errors that ask to slow down. */
export function classifyAnswers(client: S3Client): void {
  client.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      const response = result.response as SdkResponse & { readonly body?: Partial<Readable> };
      // A tool that has copied the vault may have given a report its content type.
      const isStoredWebPage = 'Key' in args.input && String(args.input.Key).endsWith('.html');
      const answer = response.statusCode >= 300 || isStoredWebPage ? undefined : toGatewayError(response);
      if (answer === undefined) return result;

      response.body?.destroy?.();
      throw answer;
    },
    // Runs before the SDK takes a web page for an empty listing, an object or a finished upload.
    { name: 'webPages', step: 'deserialize', priority: 'low' },
  );

  client.middlewareStack.add(
    (next) => (args) => next(args).catch((error: SdkFailure) => Promise.reject(classifyError(error))),
    {
      name: 'refusals',
      step: 'finalizeRequest',
      priority: 'low',
    },
  );
}

function classifyError(error: SdkFailure): unknown {
  const { $response: response, Code: code } = error;
  if (response === undefined) return error;

  const gatewayError = code === undefined ? toGatewayError(response) : undefined;
  return gatewayError ?? markPushback(error, readStorePushback(toResponseHead(response), code));
}

function toGatewayError(response: SdkResponse): Error | undefined {
  const answer = findGatewayAnswer(toResponseHead(response));
  return answer && Object.assign(answer, { $metadata: { httpStatusCode: response.statusCode } });
}
