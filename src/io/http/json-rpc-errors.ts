import { defineError } from '#core/errors.ts';

/** `name` is the endpoint's name in the config, because its URL may have a secret. */
export const NotJsonRpc = defineError('NotJsonRpc', 'violation', (name: string, what: string) => [
  `${name} does not speak JSON-RPC: ${what}`,
  'Check that the URL is the node’s own JSON-RPC endpoint.',
]);

const REFUSAL_REMEDIES: Readonly<Record<number, string>> = {
  401: 'Check the key in the URL, or the password or token (`auth`).',
  403: 'Check that the node or its provider allows this machine, this host name and this method. Then check the key in the URL, or `auth`.',
  413: 'Raise the limit for requests in the node, or in the proxy in front of it.',
};

export const RpcRefused = defineError('RpcRefused', 'usage', (name: string, status: number, remedy?: string) => [
  `${name} answers ${status} to a JSON-RPC call`,
  remedy ??
    REFUSAL_REMEDIES[status] ??
    'Check that the URL has the scheme, port and path of the node’s JSON-RPC endpoint.',
]);

export const RpcHostRefused = defineError('RpcHostRefused', 'usage', (name: string) => [
  `${name} does not accept the host name in its address`,
  'Add that name to the node’s --host-allowlist (Besu) or --http.vhosts (geth, GoQuorum), or use one that is listed there.',
]);

export const RpcUnavailable = defineError(
  'RpcUnavailable',
  'external',
  (name: string, why: string, isRateLimit?: boolean) => [
    `${name} cannot answer now: ${why}`,
    isRateLimit === true
      ? 'Raise the rate limit for this machine in the node or its gateway, or run again later.'
      : 'Look at the load and the log of that node, then run again.',
  ],
);
