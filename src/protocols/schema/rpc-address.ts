import { defineError } from '#core/errors.ts';

/** Credentials for a node: HTTP basic authentication or a bearer token. */
export type NodeAuth<Value = string> = { readonly user: Value; readonly password: Value } | { readonly bearer: Value };

/** Resolves each stored value of the credentials, such as a secret reference, with `read`. */
export const resolveAuthSecrets = async <Stored>(
  auth: NodeAuth<Stored>,
  read: (stored: Stored) => Promise<string>,
): Promise<NodeAuth> =>
  'bearer' in auth
    ? { bearer: await read(auth.bearer) }
    : { user: await read(auth.user), password: await read(auth.password) };

/** A node's JSON-RPC address from the config. Messages never show `url`, because it may contain a secret. */
export interface RpcAddress {
  readonly name: string;
  readonly url: string;
  readonly auth?: NodeAuth;
  /** Messages may show the host and port, because the config has `url` in the clear. */
  readonly isHostShown?: boolean;
}

/** A URL without user and password, and the header with the login. */
export interface RpcEndpoint {
  readonly name: string;
  readonly url: string;
  readonly authorization?: string;
}

/** The address or the login of a node cannot be used. The message shows neither. */
export const NodeAddressInvalid = defineError('NodeAddressInvalid', 'usage', (node: string, problem: string) => [
  `the address of ${node} cannot be used: ${problem}`,
  'Correct it in the config, or in the secret that the config names.',
]);

/** Describes what is wrong with a URL and how to fix it; undefined if it is valid. Ignores user and password. */
export function findHttpUrlProblem(url: string): string | undefined {
  if (/^wss?:/i.test(url)) {
    return 'blocks are read over HTTP, not WebSocket: write the http:// or https:// address (in geth: --http, port 8545)';
  }
  if (!/^https?:\/\//i.test(url)) {
    return /^[a-z][a-z\d+.-]*:\/\//i.test(url)
      ? 'write an address that begins with http:// or https://'
      : 'http:// or https:// is missing, as in http://127.0.0.1:8545';
  }
  return URL.canParse(url) ? undefined : 'it is not a valid URL; write % : / ? # @ in a user or password as %25 %3A …';
}

/** Moves user and password from an address to a header. Throws `NodeAddressInvalid`. */
export function toRpcEndpoint({ name, url, auth }: RpcAddress): RpcEndpoint {
  const problem = findHttpUrlProblem(url);
  if (problem !== undefined) throw new NodeAddressInvalid(name, problem);
  const [, scheme = '', userInfo, rest = ''] = /^(https?:\/\/)(?:([^/?#]*)@)?(.*)$/is.exec(url) ?? [];
  if (userInfo === undefined)
    return { name, url, ...(auth && { authorization: buildAuthorizationHeader(name, auth) }) };
  if (auth !== undefined)
    throw new NodeAddressInvalid(name, 'it has user and password, and there is also `auth`: remove one of them');
  const [user = '', ...password] = userInfo.split(':');
  const credentials = { user: decodeCredential(name, user), password: decodeCredential(name, password.join(':')) };
  return { name, url: `${scheme}${rest}`, authorization: buildAuthorizationHeader(name, credentials) };
}

function decodeCredential(name: string, text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new NodeAddressInvalid(name, 'write a % in its user or password as %25');
  }
}

function buildAuthorizationHeader(name: string, auth: NodeAuth): string {
  if ('user' in auth) return `Basic ${Buffer.from(`${auth.user}:${auth.password}`).toString('base64')}`;
  const token = auth.bearer.replace(/^bearer +/i, '').trim();
  if (/^[\x21-\x7e]+$/.test(token)) return `Bearer ${token}`;
  throw new NodeAddressInvalid(name, 'its token has a space or another character that headers do not allow');
}
