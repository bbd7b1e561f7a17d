import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { isNativeError } from 'node:util/types';
import { defineError } from '#core/errors.ts';
import { getProcessProxy } from '../../http/process-proxy.ts';
import { stripUrlCredentials } from '../../http/proxy.ts';

/** A package could not be downloaded from conda-forge, or does not run on this machine. */
export const PostgresNotFetched = defineError('PostgresNotFetched', 'external', (why: string) => [
  `PostgreSQL was not installed: ${why}`,
  "Name a mirror of conda-forge in CONDA_CHANNEL_ALIAS, or install PostgreSQL with the system's packages.",
]);

/** A file of conda-forge. */
export interface CondaPackage {
  /** Relative to the channel's URL. */
  readonly path: string;
  /** The major versions of PostgreSQL that need it. */
  readonly majors: readonly number[];
  readonly bytes: number;
  readonly sha256: string;
}

export interface FetchOptions {
  /** Environment variables. `CONDA_CHANNEL_ALIAS`, if set, is the URL of a mirror to download from, as in conda. */
  readonly environment: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

const IDLE_TIMEOUT_MS = 30_000;
const MAX_REDIRECTS = 5;

/**
 * Downloads a file from conda-forge. Unlike `createGuardedHttp`, follows redirects: conda's server and mirrors use them, and
 * the caller verifies the digest. Rejects with `PostgresNotFetched`, or the signal's reason.
 */
export async function downloadCondaFile(path: string, { environment, signal }: FetchOptions): Promise<Buffer> {
  const channels = environment['CONDA_CHANNEL_ALIAS'] ?? 'https://conda.anaconda.org';
  const url = URL.parse(`${channels.replace(/\/+$/, '')}/conda-forge/${path}`);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new PostgresNotFetched('CONDA_CHANNEL_ALIAS does not start with https:// or http://');
  try {
    return await buffer(await fetchFollowingRedirects(url, signal, MAX_REDIRECTS));
  } catch (error) {
    signal.throwIfAborted();
    const why = isNativeError(error) ? stripUrlCredentials(error.message) : String(error);
    // Not the whole URL: a mirror's may hold a token.
    throw new PostgresNotFetched(`${path} of ${url.host}${getProcessProxy()?.proxy.describeRoute(url) ?? ''}: ${why}`);
  }
}

async function fetchFollowingRedirects(url: URL, signal: AbortSignal, redirectsLeft: number): Promise<IncomingMessage> {
  const { get, Agent } = await (url.protocol === 'https:' ? import('node:https') : import('node:http'));
  const proxy = getProcessProxy()?.proxy;
  const call = get(url, { signal, ...(proxy && { agent: new Agent({ proxyEnv: proxy.variables }) }) });
  call.setTimeout(IDLE_TIMEOUT_MS, () => call.destroy(new Error(`silent for ${IDLE_TIMEOUT_MS / 1000} s`)));
  const [response]: IncomingMessage[] = await once(call, 'response');
  if (response?.statusCode === 200) return response;
  response?.destroy();
  const { location } = response?.headers ?? {};
  if (location === undefined || redirectsLeft === 0) throw new Error(`it answers ${response?.statusCode}`);
  return fetchFollowingRedirects(new URL(location, url), signal, redirectsLeft - 1);
}
