import { readSecret } from '#config/secrets.ts';
import { createGuardedHttp, type HttpSettings } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createTokenCache, type TokenCache } from '#io/http/token-cache.ts';
import { createTokenFiles } from '#local/state/token-files.ts';
import type { Calls, NodePorts } from '#protocols/contracts/fetched.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import type { LoadedConfig } from '../config.ts';
import { findConfigStateFolders } from '../state.ts';

/** The HTTP calls of ledgers' own functions. */
export const createHttpCalls = (signal: AbortSignal, limits?: HttpSettings): Calls => ({
  http: (urls, settings) => createGuardedHttp(createOriginAllowlist(urls), { ...limits, ...settings }),
  signal,
});

export const createNodePorts = (ctx: LoadedConfig, now: () => Date, signal: AbortSignal): NodePorts => ({
  ...createHttpCalls(signal),
  secret: (secret) => readSecret(secret, ctx.secrets),
  now,
  tokens: ctx.tokens ?? openTokenCache(ctx),
});

/** Shares tokens with this config's other commands on this machine, through its state folder. */
export const openTokenCache = (ctx: LoadedConfig, { isUnattended = false } = {}): TokenCache =>
  createTokenCache({ store: createTokenFiles(() => findConfigStateFolders(ctx).current), isUnattended });

/** Undefined if the node has no probe. A rehearsal must not call the deployment. */
export function findAppProbe({ config }: LoadedConfig, { name, probe }: SetNode): Calls['probe'] {
  if (probe === undefined || config.rehearsal === true) return undefined;
  return {
    readApp: async (Status) => {
      const { openProbe } = await import('#aws/deployment/probe.ts');
      return openProbe({ network: config.network, node: name, region: config.aws?.region }).readApp(Status);
    },
  };
}
