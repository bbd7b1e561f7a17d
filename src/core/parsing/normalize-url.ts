/** Names of this machine, as `URL` writes them. Connections to 0.0.0.0 also end here. */
const LOCAL_HOSTNAMES = /^(?:localhost\.?|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]|\[::ffff:7f00:1\])$/;

/**
 * Normalises an address, so that two forms of the same server and path are equal. Undefined if it is not an address.
 */
export function normalizeServerUrl(url: string): string | undefined {
  const parsed = URL.parse(url);
  if (parsed === null) return undefined;
  const { protocol, hostname, port, pathname, search } = parsed;
  const host = LOCAL_HOSTNAMES.test(hostname) ? 'localhost' : hostname.replace(/\.$/, '');
  const defaultPort = protocol === 'https:' ? '443' : '80';
  return `${host}:${port === '' ? defaultPort : port}${pathname.replace(/\/+$/, '')}${search}`;
}

/** The parameters that a `postgres://` URL may have. */
export const POSTGRES_URL_PARAMETERS: readonly string[] = [
  'host',
  'sslmode',
  'sslrootcert',
  'sslcert',
  'sslkey',
  'target_session_attrs',
];

/** `URL` cannot parse libpq's list of hosts. Returns the address with only its first host, and the other hosts. */
export function splitPostgresHosts(url: string): { readonly first: string; readonly others: readonly string[] } {
  const [, start, hosts, rest] = /^(\w+:\/\/(?:[^/?#]*@)?)([^/?#@]*,[^/?#@]*)([/?][^]*)?$/.exec(url) ?? [];
  if (hosts === undefined) return { first: url, others: [] };
  const [host, ...others] = hosts.split(',');
  return { first: `${start}${host}${rest ?? ''}`, others };
}
