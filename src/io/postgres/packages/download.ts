import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { isNativeError } from 'node:util/types';
import { defineError } from '../../../core/errors.ts';
import { withoutLogin } from '../../proxy.ts';
import { wayOut } from '../../way-out.ts';

/** conda-forge did not give a package, or what it gave does not run here. */
export const PostgresNotFetched = defineError('PostgresNotFetched', 'external', (why: string) => [
  `PostgreSQL was not installed: ${why}`,
  "Name a mirror of conda-forge in CONDA_CHANNEL_ALIAS, or install PostgreSQL with the system's packages.",
]);

/** A file of conda-forge. */
export interface CondaPackage {
  /** Below the channel's URL. */
  readonly path: string;
  /** The major versions of PostgreSQL that need it. */
  readonly majors: readonly number[];
  readonly bytes: number;
  readonly sha256: string;
}

export interface FetchOptions {
  /** `CONDA_CHANNEL_ALIAS` names a mirror in it, as it does for conda. */
  readonly environment: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

const SILENT_FOR_MS = 30_000;
const MOST_REDIRECTS = 5;

/**
 * Resolves to a file of conda-forge. Redirects are followed, unlike by `guardedHttp`: conda's own server and mirrors answer
 * with them, and the caller knows the digest. Rejects with `PostgresNotFetched`, or the signal's reason.
 */
export async function download(path: string, { environment, signal }: FetchOptions): Promise<Buffer> {
  const channels = environment['CONDA_CHANNEL_ALIAS'] ?? 'https://conda.anaconda.org';
  const url = URL.parse(`${channels.replace(/\/+$/, '')}/conda-forge/${path}`);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new PostgresNotFetched('CONDA_CHANNEL_ALIAS does not start with https:// or http://');
  try {
    return await buffer(await answerOf(url, signal, MOST_REDIRECTS));
  } catch (error) {
    signal.throwIfAborted();
    const why = isNativeError(error) ? withoutLogin(error.message) : String(error);
    // Not the whole URL: a mirror's may hold a token.
    throw new PostgresNotFetched(`${path} of ${url.host}${wayOut()?.proxy.saidOf(url) ?? ''}: ${why}`);
  }
}

async function answerOf(url: URL, signal: AbortSignal, redirects: number): Promise<IncomingMessage> {
  const { get, Agent } = await (url.protocol === 'https:' ? import('node:https') : import('node:http'));
  const proxy = wayOut()?.proxy;
  const call = get(url, { signal, ...(proxy && { agent: new Agent({ proxyEnv: proxy.variables }) }) });
  call.setTimeout(SILENT_FOR_MS, () => call.destroy(new Error(`silent for ${SILENT_FOR_MS / 1000} s`)));
  const [answer]: IncomingMessage[] = await once(call, 'response');
  if (answer?.statusCode === 200) return answer;
  answer?.destroy();
  const { location } = answer?.headers ?? {};
  if (location === undefined || redirects === 0) throw new Error(`it answers ${answer?.statusCode}`);
  return answerOf(new URL(location, url), signal, redirects - 1);
}
