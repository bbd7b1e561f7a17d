import { readSecret } from '../../../config/secrets.ts';
import { createGuardedHttp, type HttpSettings } from '../../../io/http/http.ts';
import { createOriginAllowlist } from '../../../io/http/http-guard.ts';
import type { Calls, NodePorts } from '../../../protocols/contracts/fetched.ts';
import type { SetNode } from '../../../protocols/schema/node-schema.ts';
import type { LoadedConfig } from '../config.ts';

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

/** Undefined if the node has no probe. A rehearsal must not call the deployment. */
export function findAppProbe({ config }: LoadedConfig, { name, probe }: SetNode): Calls['probe'] {
  if (probe === undefined || config.rehearsal === true) return undefined;
  return {
    readApp: async (Status) => {
      const { openProbe } = await import('../../../aws/deployment/probe.ts');
      return openProbe({ network: config.network, node: name, region: config.aws?.region }).readApp(Status);
    },
  };
}
