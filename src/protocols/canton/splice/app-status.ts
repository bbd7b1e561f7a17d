import * as z from 'zod';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { describeAnswer } from '#io/http/gateway.ts';
import type { Http } from '#io/http/http.ts';
import { withRateLimitRetry } from '#io/http/paced-http.ts';
import type { Calls } from '../../contracts/fetched.ts';

/** What a validator app or an SV app reports without credentials. */
export const AppStatus = z.object({
  /** `unreachable`: no response. `unknown`: there is no address, or the response is not the app's. */
  readiness: z.enum(['ready', 'not-ready', 'unreachable', 'unknown']),
  /** The reason, unless the app is ready. Never quotes a response body. */
  detail: z.string().optional(),
  version: z.string().optional(),
});
export type AppStatus = z.infer<typeof AppStatus>;

type AppCalls = Pick<Calls, 'http'> & Partial<Pick<Calls, 'signal' | 'probe'>>;

const DEFAULT_TIMEOUT_MS = 5_000;

/** `url` is the node's `identities.url`. Rejects only if the signal aborts. */
export async function fetchAppStatus(
  url: string | undefined,
  { http: createHttp, signal }: AppCalls,
  timeoutMs: number = DEFAULT_TIMEOUT_MS,
): Promise<AppStatus> {
  if (url === undefined) return { readiness: 'unknown', detail: 'the config has no `identities.url`' };
  // Creating the client can fail too, and must not fail the caller.
  const http: Http = async (...request) => createHttp([url], { totalMs: timeoutMs })(...request);
  const [readiness, version] = await Promise.all([
    fetchReadiness(url, http, signal),
    fetchAppVersion(url, http, signal),
  ]);
  signal?.throwIfAborted();
  return { ...readiness, ...(version !== undefined && { version }) };
}

export const isAnswered = ({ readiness }: AppStatus): boolean => readiness === 'ready' || readiness === 'not-ready';

/** A healthy app answers within milliseconds. */
const DIRECT_TIMEOUT_MS = 2_000;

/** Asks the app directly, and then through the node's probe, if it has one. Rejects only if the signal aborts. */
export async function readAppStatus(url: string | undefined, calls: AppCalls): Promise<AppStatus> {
  const direct = await fetchAppStatus(url, calls, DIRECT_TIMEOUT_MS);
  if (url === undefined || calls.probe === undefined || isAnswered(direct)) return direct;
  try {
    return await calls.probe.readApp(AppStatus);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { ...direct, detail: `${direct.detail}; ${error.message}` };
  }
}

/** Adds the app's status to the capture of its identities. Both requests run at the same time. */
export async function addAppStatus(
  capture: Promise<Captured>,
  url: string | undefined,
  calls: AppCalls,
): Promise<Captured> {
  const [captured, { readiness, detail, version }] = await Promise.all([capture, readAppStatus(url, calls)]);
  return {
    ...captured,
    versions: { ...(version !== undefined && { splice: version }), ...captured.versions },
    notes: { ...captured.notes, readiness, ...(detail !== undefined && { readinessDetail: detail }) },
  };
}

/** Undefined if the app is ready. */
export function describeReadinessProblem(node: string, status: AppStatus): string | undefined {
  if (status.readiness === 'ready') return undefined;
  return isAnswered(status)
    ? `the app of ${node} is not ready: ${status.detail}`
    : `the readiness of the app of ${node} was not checked: ${status.detail}`;
}

/** The warnings about the status that `addAppStatus` has recorded in a backup. */
export function listReadinessWarnings(node: string, facts: Readonly<Record<string, string>>): string[] {
  const recorded = { readiness: facts['identities.readiness'], detail: facts['identities.readinessDetail'] };
  const status = AppStatus.safeParse(recorded).data;
  const problem = status && describeReadinessProblem(node, status);
  return problem === undefined ? [] : [problem];
}

/** The app answers 503 until it has started, and a proxy in front of a stopped app answers 502 to 504. */
export async function fetchReadiness(url: string, http: Http, signal?: AbortSignal): Promise<AppStatus> {
  const endpoint = `${url.replace(/\/+$/, '')}/readyz`;
  try {
    const response = await withRateLimitRetry(http)(endpoint, signal && { signal });
    const { status, headers } = response;
    if (status !== 200)
      return { readiness: status >= 500 ? 'not-ready' : 'unknown', detail: describeAnswer(endpoint, response) };
    // The wallet's web server returns its page for any path.
    const isWebPage = headers.get('content-type')?.includes('html') === true;
    return isWebPage ? { readiness: 'unknown', detail: `${endpoint} returned a web page` } : { readiness: 'ready' };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { readiness: 'unreachable', detail: error.message };
  }
}

const Version = z.object({ version: z.string().regex(/^\d+\.\d+\.\d+[\w.+-]{0,90}$/) });

/** Returns undefined if the app is unreachable or reports no valid version. */
export async function fetchAppVersion(url: string, http: Http, signal?: AbortSignal): Promise<string | undefined> {
  const response = await readOrElse(
    () => withRateLimitRetry(http)(`${url.replace(/\/+$/, '')}/version`, signal && { signal }),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the version only adds to a message, or refuses earlier than the app would
    () => undefined,
  );
  return response?.status === 200 ? Version.safeParse(tryParseJson(response.body.toString())).data?.version : undefined;
}
