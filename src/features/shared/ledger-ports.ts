import { readSecret } from '../../config/secrets.ts';
import { guardedHttp, type HttpSettings } from '../../io/http.ts';
import { outboundTo } from '../../io/http-guard.ts';
import type { Calls, NodePorts } from '../../protocols/fetched.ts';
import type { Loaded } from './context.ts';

/** The HTTP calls of ledgers' own functions. */
export const callsWithin = (signal: AbortSignal, limits?: HttpSettings): Calls => ({
  http: (urls, settings) => guardedHttp(outboundTo(urls), { ...limits, ...settings }),
  signal,
});

export const nodePorts = ({ secrets }: Pick<Loaded, 'secrets'>, now: () => Date, signal: AbortSignal): NodePorts => ({
  ...callsWithin(signal),
  secret: (secret) => readSecret(secret, secrets),
  now,
});
