import { defineError } from '../../core/errors.ts';

/** `name` is the endpoint's name in the config, because its URL may have a secret. */
export const NotJsonRpc = defineError('NotJsonRpc', 'violation', (name: string, what: string) => [
  `${name} does not speak JSON-RPC: ${what}`,
  'Check that the URL is the node’s own JSON-RPC endpoint.',
]);

export const RpcRefused = defineError('RpcRefused', 'usage', (name: string, status: number) => [
  `${name} answers ${status} to a JSON-RPC call`,
  'Check the URL, its key, password or token (`auth`), and the host names that the node accepts.',
]);

export const RpcHostRefused = defineError('RpcHostRefused', 'usage', (name: string) => [
  `${name} does not accept the host name in its address`,
  'Add that name to the node’s --host-allowlist (Besu) or --http.vhosts (geth, GoQuorum), or use one that is listed there.',
]);

export const RpcUnavailable = defineError('RpcUnavailable', 'external', (name: string, why: string) => [
  `${name} cannot answer now: ${why}`,
  'Look at the load and the log of that node, then run again.',
]);
