import { type LedgerholdError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { markPushback, readPushback } from '../async/pushback.ts';
import { attributeToGateway } from './gateway.ts';
import type { Http, HttpResponse } from './http.ts';
import { BodyTooLarge } from './http-errors.ts';
import { NotJsonRpc, RpcHostRefused, RpcRefused, RpcUnavailable } from './json-rpc-errors.ts';
import { extractUrlSecrets, redactSecrets } from './redact.ts';

export interface RpcCall {
  readonly method: string;
  readonly params: readonly unknown[];
}

/** The error of one call. */
export interface RpcFailure {
  readonly code: number;
  /** One short line of ASCII characters, without secrets of the endpoint. */
  readonly message: string;
}

export type RpcOutcome = { readonly result: unknown } | { readonly error: RpcFailure };

export type RpcBatch =
  /** In the order of the calls; undefined for calls without an answer. `bytes`: size of the whole answer. */
  | { readonly kind: 'answers'; readonly outcomes: readonly (RpcOutcome | undefined)[]; readonly bytes: number }
  /** The endpoint refuses this many calls at once, or such a long answer. Never for a single call. */
  | { readonly kind: 'too much'; readonly why: string; readonly error?: RpcFailure };

/**
 * Makes several calls in one HTTP request. A single call is sent without an array. Never retries. Rejects with
 * `NotJsonRpc`, `RpcRefused`, `RpcUnavailable`, an error of `http`, or the reason of `signal`. All errors have the
 * endpoint's name instead of its URL.
 */
export type JsonRpc = (calls: readonly RpcCall[], signal?: AbortSignal) => Promise<RpcBatch>;

export interface Endpoint {
  readonly name: string;
  /** Path and query may have a secret. */
  readonly url: string;
  /** Value of the `Authorization` header, if the endpoint needs one. */
  readonly authorization?: string | undefined;
  /** True if RPC errors come with a non-200 HTTP status, as in Bitcoin. The body's error is then used instead. */
  readonly errorsHaveStatus?: boolean;
  /** The remedy for the node's own HTTP 403, if its protocol gives that status one meaning. */
  readonly forbiddenRemedy?: string;
  readonly http: Http;
}

export function createJsonRpcClient(endpoint: Endpoint): JsonRpc {
  const { name, url, authorization, errorsHaveStatus = false, forbiddenRemedy, http } = endpoint;
  const secrets = [
    ...extractUrlSecrets(url),
    ...(authorization === undefined ? [] : extractHeaderSecrets(authorization)),
  ];
  // Ids are never reused, so a late answer to an earlier request does not match.
  let ids = 0;
  return async (calls, signal) => {
    const first = ids;
    ids += calls.length;
    const requests = calls.map((call, at) => ({ jsonrpc: '2.0', id: first + at, ...call }));
    const body = JSON.stringify(requests.length === 1 ? requests[0] : requests);
    const headers = {
      'content-type': 'application/json',
      accept: 'application/json',
      ...(authorization !== undefined && { authorization }),
    };
    const sent = { method: 'POST', headers, body, name, ...(signal && { signal }) } as const;
    try {
      const answer = await http(url, sent);
      const isRpcError = errorsHaveStatus && ![200, 429].includes(answer.status) && hasJsonErrorObject(answer.body);
      const status = isRpcError ? 200 : answer.status;
      return parseBatchResponse({ name, secrets, forbiddenRemedy }, { ...answer, status }, first, calls.length);
    } catch (error) {
      if (error instanceof BodyTooLarge && calls.length > 1) return { kind: 'too much', why: error.message };
      throw error;
    }
  };
}

function hasJsonErrorObject(body: Buffer): boolean {
  if (body[0] !== 0x7b) return false;
  const { error } = (tryParseJson(body.toString()) ?? {}) as { error?: unknown };
  return typeof error === 'object' && error !== null;
}

/** The endpoint, and the secrets that messages must not repeat. */
interface ResponseSource {
  readonly name: string;
  readonly secrets: readonly string[];
  readonly forbiddenRemedy: string | undefined;
}

/** The secrets in the header: the token, or the password and its encoded form. */
function extractHeaderSecrets(authorization: string): string[] {
  const [scheme, value = ''] = authorization.split(' ');
  if (scheme !== 'Basic') return [value];
  const [, ...password] = Buffer.from(value, 'base64').toString().split(':');
  return [value, password.join(':')];
}

function parseBatchResponse(
  source: ResponseSource,
  response: HttpResponse,
  firstCallId: number,
  callCount: number,
): RpcBatch {
  const { name } = source;
  const { status, body } = response;
  // An endpoint without batch support may answer with any 4xx status. Retrying with one call shows the real reason.
  if (callCount > 1 && status >= 400 && status < 500 && !SIZE_INDEPENDENT_STATUSES.has(status))
    return { kind: 'too much', why: `${name} answers ${status}` };
  if (status !== 200) throw attributeToGateway(toStatusError(source, response), name, response);
  const answers = parseResponses(source, response);
  const outcomes = Array.from<RpcOutcome | undefined>({ length: callCount });
  let matched = 0;
  for (const answer of answers) {
    const at = answer.id === undefined ? -1 : answer.id - firstCallId;
    if (at < 0 || at >= callCount) continue;
    if (outcomes[at] !== undefined) throw new NotJsonRpc(name, 'it answers one call twice');
    outcomes[at] = answer.outcome;
    matched += 1;
  }
  const [only, another] = answers;
  // A single error in reply to a batch applies to the whole batch, even if it has the first call's id, as from geth.
  const isBatchError =
    only !== undefined && 'error' in only.outcome && (matched === 0 || (callCount > 1 && another === undefined));
  if (!isBatchError) return { kind: 'answers', outcomes, bytes: body.length };
  if (callCount === 1) return { kind: 'answers', outcomes: [only.outcome], bytes: body.length };
  const { error } = only.outcome;
  return { kind: 'too much', why: `${name} answers ${error.code} ${error.message}`, error };
}

function toStatusError({ name, forbiddenRemedy }: ResponseSource, response: HttpResponse): LedgerholdError {
  const { status, body } = response;
  const isTransient = status !== 501 && (status === 408 || status === 429 || status >= 500);
  if (isTransient)
    return markPushback(new RpcUnavailable(name, `it answers ${status}`, status === 429), readPushback(response));
  if (status !== 403) return new RpcRefused(name, status);

  const isHostRefused = /host not authorized|invalid host specified/i.test(body.toString('utf8', 0, 100));
  return isHostRefused ? new RpcHostRefused(name) : new RpcRefused(name, status, forbiddenRemedy);
}

/** HTTP statuses that a smaller batch would not avoid, such as failed authentication, timeout and rate limit. */
const SIZE_INDEPENDENT_STATUSES: ReadonlySet<number> = new Set([401, 407, 408, 429]);

interface RpcResponse {
  readonly id: number | undefined;
  readonly outcome: RpcOutcome;
}

function parseResponses(source: ResponseSource, response: HttpResponse): readonly RpcResponse[] {
  const { name } = source;
  const value = tryParseJson(response.body.toString());
  if (value === undefined)
    throw attributeToGateway(new NotJsonRpc(name, 'it answers 200, but not with JSON'), name, response);
  return (Array.isArray(value) ? value : [value]).map((one) => parseRpcResponse(source, one));
}

function parseRpcResponse({ name, secrets }: ResponseSource, value: unknown): RpcResponse {
  if (typeof value !== 'object' || value === null) throw new NotJsonRpc(name, 'it answers JSON of another form');
  const { id: rawId, result, error } = value as { id?: unknown; result?: unknown; error?: unknown };
  // Some proxies convert ids to text.
  const number = typeof rawId === 'string' && /^\d{1,15}$/.test(rawId) ? Number(rawId) : rawId;
  const id = typeof number === 'number' ? number : undefined;
  if (error !== undefined && error !== null) return { id, outcome: { error: parseRpcError(error, secrets) } };
  if (result === undefined) throw new NotJsonRpc(name, 'it answers neither a result nor an error');
  return { id, outcome: { result } };
}

function parseRpcError(error: unknown, secrets: readonly string[]): RpcFailure {
  const { code, message } = (typeof error === 'object' ? error : {}) as { code?: unknown; message?: unknown };
  const text = typeof message === 'string' ? message : String(error);
  return {
    code: typeof code === 'number' && Number.isSafeInteger(code) ? code : 0,
    message: redactSecrets(text, secrets)
      .replace(/[^\x20-\x7e]+/g, ' ')
      .slice(0, 200),
  };
}
