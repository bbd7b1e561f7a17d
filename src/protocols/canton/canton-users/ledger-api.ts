import * as z from 'zod';
import { type LedgerholdError } from '#core/errors.ts';
import { MAX_NODE_RESPONSE_BYTES } from '#core/parsing/input-limits.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import { getPacer } from '#io/async/pacer.ts';
import { markPushback, readPushback } from '#io/async/pushback.ts';
import { attributeToGateway, diagnoseGatewayAnswer } from '#io/http/gateway.ts';
import { type HttpResponse } from '#io/http/http.ts';
import { RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import { createTokenProvider, sendWithToken } from '#io/http/oauth.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { toAuthWithLazySecret } from '../../shared/login.ts';
import { type RetryTiming, systemRetryTiming, withNetworkRetry } from '../../shared/retry.ts';
import { LedgerApiFailed, LedgerApiRefused, NotLedgerApi } from './errors.ts';
import type { CantonUsersNode } from './schema.ts';

/**
 * The JSON Ledger API of a participant. Every call is tried again while the participant is busy. Rejects with
 * `LedgerApiRefused`, `NotLedgerApi`, `LedgerApiFailed`, `RpcUnavailable`, or an error of `http` or `createTokenProvider`.
 */
export interface LedgerApi {
  get<Schema extends z.ZodType>(path: string, schema: Schema): Promise<z.infer<Schema>>;
  /** Like `get`, but resolves to undefined if the resource does not exist. */
  find<Schema extends z.ZodType>(path: string, schema: Schema): Promise<z.infer<Schema> | undefined>;
  /** Yields the pages of a list. Each page is fetched only after the previous one was consumed. */
  listPages<Schema extends z.ZodType>(path: string, schema: Schema): AsyncIterable<z.infer<Schema>>;
  /** Resolves to false if the resource already exists. */
  create(path: string, body: object): Promise<boolean>;
}

export type ApiNode = Pick<CantonUsersNode, 'ledgerApi' | 'auth'>;

/** A capture makes one call per user, and each call takes a few milliseconds. */
export const CALL_CONCURRENCY = 16;

/** The timeout is long because allocating a party waits for the synchronizer. */
const RESPONSE_TIMEOUT_MS = 120_000;

const Failure = z.object({ code: z.string(), cause: z.string().default('') });
const Page = z.object({ nextPageToken: z.string().default('') });

/** Throws on a failed login, a retryable status, or the answer of a proxy. */
function assertParticipantAnswered(endpoint: string, response: HttpResponse): void {
  const { status } = response;
  const attribute = (error: LedgerholdError) => attributeToGateway(error, endpoint, response);
  if (status === 401 || status === 403) throw attribute(new LedgerApiRefused(endpoint, status));

  // The participant is starting or overloaded. It has not run the request, so a retry is safe.
  if (status === 429 || status >= 502)
    throw markPushback(
      attribute(new RpcUnavailable(endpoint, `HTTP ${status}`, status === 429)),
      readPushback(response),
    );
  if (diagnoseGatewayAnswer(response)) throw attribute(new NotLedgerApi(endpoint, `it answers ${status}`));
}

export function createLedgerApi(
  { ledgerApi: url, auth }: ApiNode,
  { http, secret, now, signal, tokens }: NodePorts,
  retryOptions: RetryTiming = systemRetryTiming,
): LedgerApi {
  const base = url.replace(/\/+$/, '');
  const origins = auth === undefined || 'unsafe' in auth ? [url] : [url, auth.tokenUrl];
  const call = http(origins, {
    keepAlive: true,
    connections: CALL_CONCURRENCY,
    totalMs: RESPONSE_TIMEOUT_MS,
    maxBytes: MAX_NODE_RESPONSE_BYTES,
  });
  const bearer = auth && createTokenProvider(toAuthWithLazySecret(auth, secret), url, call, now, tokens);

  /** Sends one request. Rejects on a failed login or a retryable status; otherwise returns the status and JSON body. */
  async function sendAuthenticatedRequest(
    path: string,
    body?: object,
  ): Promise<{ readonly status: number; readonly json: unknown }> {
    const type = body && { 'content-type': 'application/json' };
    const posted = body && ({ method: 'POST', body: JSON.stringify(body) } as const);
    const send = (login?: { readonly authorization: string }) =>
      call(`${base}${path}`, { headers: { ...login, ...type }, signal, ...posted });
    const response = bearer === undefined ? await send() : (await sendWithToken(bearer, signal, send)).response;
    const { status } = response;
    assertParticipantAnswered(formatEndpoint(path), response);
    return { status, json: tryParseJson(response.body) };
  }

  const sendWithRetry = (path: string, body?: object) =>
    withNetworkRetry({ timing: retryOptions, pacer: getPacer(base) }, signal, () =>
      sendAuthenticatedRequest(path, body),
    );

  const formatEndpoint = (path: string): string => base + path.replace(/\?.*/, '');

  function toApiError(path: string, status: number, json: unknown): Error {
    const reported = Failure.safeParse(json).data;
    if (reported === undefined) return new NotLedgerApi(formatEndpoint(path), `it answers ${status}`);
    return new LedgerApiFailed(formatEndpoint(path), toPrintableLine(`${reported.code}, ${reported.cause}`));
  }

  function parseResponse<Schema extends z.ZodType>(path: string, schema: Schema, json: unknown): z.infer<Schema> {
    const parsed = schema.safeParse(json);
    if (parsed.success) return parsed.data;
    const field = parsed.error.issues[0]?.path.join('.') || 'the answer';
    throw new NotLedgerApi(formatEndpoint(path), `${field} is not as specified`);
  }

  async function getJsonIfExists<Schema extends z.ZodType>(
    path: string,
    schema: Schema,
  ): Promise<z.infer<Schema> | undefined> {
    const { status, json } = await sendWithRetry(path);
    if (status === 404 && Failure.safeParse(json).success) return undefined;
    if (status !== 200) throw toApiError(path, status, json);
    return parseResponse(path, schema, json);
  }

  return {
    find: getJsonIfExists,
    get: async (path, schema) => {
      const found = await getJsonIfExists(path, schema);
      if (found === undefined) throw new NotLedgerApi(formatEndpoint(path), 'it answers 404');
      return found;
    },
    listPages: async function* (path, schema) {
      let token = '';
      do {
        const query = token === '' ? '' : `${path.includes('?') ? '&' : '?'}pageToken=${encodeURIComponent(token)}`;
        const { status, json } = await sendWithRetry(path + query);
        if (status !== 200) throw toApiError(path, status, json);
        yield parseResponse(path, schema, json);
        const next = parseResponse(path, Page, json).nextPageToken;
        if (next === token && next !== '')
          throw new NotLedgerApi(formatEndpoint(path), 'a page names itself as the next one');
        token = next;
      } while (token !== '');
    },
    create: async (path, body) => {
      const { status, json } = await sendWithRetry(path, body);
      if (status === 200) return true;
      // Allocating a party that already exists returns 400, not 409.
      const exists = status === 409 || /already exists/i.test(Failure.safeParse(json).data?.cause ?? '');
      if (exists) return false;
      throw toApiError(path, status, json);
    },
  };
}
