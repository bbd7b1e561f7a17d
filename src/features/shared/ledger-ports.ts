import { readSecret } from '../../config/secrets.ts';
import { createGuardedHttp, type HttpSettings } from '../../io/http.ts';
import { createOriginAllowlist } from '../../io/http-guard.ts';
import type { Calls, NodePorts } from '../../protocols/fetched.ts';
import type { LoadedConfig } from './config.ts';

/** The HTTP calls of ledgers' own functions. */
export const createHttpCalls = (signal: AbortSignal, limits?: HttpSettings): Calls => ({
  http: (urls, settings) => createGuardedHttp(createOriginAllowlist(urls), { ...limits, ...settings }),
  signal,
});

export const createNodePorts = (
  { secrets }: Pick<LoadedConfig, 'secrets'>,
  now: () => Date,
  signal: AbortSignal,
): NodePorts => ({
  ...createHttpCalls(signal),
  secret: (secret) => readSecret(secret, secrets),
  now,
});
