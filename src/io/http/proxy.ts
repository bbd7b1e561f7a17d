import { isIPv4 } from 'node:net';

/** The proxy for outgoing calls. */
export interface Proxy {
  /** For `proxyEnv` of Node's agents, which use the proxy by themselves. */
  readonly variables: { readonly http_proxy?: string; readonly https_proxy?: string; readonly no_proxy: string };
  /** Returns a phrase for errors, such as ` through the proxy HOST`. Empty if calls to this URL use no proxy. */
  describeRoute(url: URL): string;
}

/** Never called through a proxy, where these names would mean the proxy's own machine. */
const LOOPBACK_HOSTS = ['localhost', '*.localhost', '127.0.0.1', '::1', '[::1]'];

/**
 * Reads `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`, in lower or upper case. Undefined without a proxy. `NO_PROXY` works
 * as in curl and Go, also with networks (`10.0.0.0/8`) and bare domains, which Node does not support.
 */
export function readProxySettings(env: NodeJS.ProcessEnv): Proxy | undefined {
  const [http, https, none] = ['http_proxy', 'https_proxy', 'no_proxy'].map((name) => getProxyVariable(env, name));
  if (http === undefined && https === undefined) return undefined;
  const bypassed = [...LOOPBACK_HOSTS, ...(none ?? '').split(/[\s,]+/).flatMap(toNodeNoProxyEntries)];
  const describeRoute = (url: URL): string => {
    const proxy = url.protocol === 'https:' ? https : http;
    if (proxy === undefined || bypassed.some((entry) => matchesNoProxyEntry(entry, url))) return '';
    const name = URL.parse(ensureScheme(proxy))?.host ?? 'that cannot be read';
    return ` through the proxy ${name}`;
  };
  return {
    variables: {
      ...(http !== undefined && { http_proxy: ensureScheme(http) }),
      ...(https !== undefined && { https_proxy: ensureScheme(https) }),
      no_proxy: bypassed.join(','),
    },
    describeRoute,
  };
}

export const hasProxyVariable = (env: NodeJS.ProcessEnv): boolean =>
  ['http_proxy', 'https_proxy'].some((name) => getProxyVariable(env, name) !== undefined);

/** An empty variable counts as missing. */
const getProxyVariable = (env: NodeJS.ProcessEnv, name: string): string | undefined =>
  [env[name], env[name.toUpperCase()]].find((value) => value !== undefined && value !== '');

const ensureScheme = (proxy: string): string => (/^[a-z]+:\/\//i.test(proxy) ? proxy : `http://${proxy}`);

function toNodeNoProxyEntries(entry: string): string[] {
  const [, net = '', bits] = /^([\d.]+)\/(\d+)$/.exec(entry) ?? [];
  if (isIPv4(net) && Number(bits) <= 32) return [cidrToRange(net, Number(bits))];
  const name = entry.toLowerCase().replace(/^\*?\./, '');
  if (name === '' || name === '*' || isIPv4(name) || /[:/]/.test(name)) return name === '' ? [] : [name];
  return [name, `*.${name}`];
}

function cidrToRange(networkAddress: string, prefixLength: number): string {
  const size = 2 ** (32 - prefixLength);
  const first = Math.floor(parseIpv4(networkAddress) / size) * size;
  return `${formatIpv4(first)}-${formatIpv4(first + size - 1)}`;
}

const parseIpv4 = (address: string): number => address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
const formatIpv4 = (number: number): string =>
  [24, 16, 8, 0].map((bits) => Math.floor(number / 2 ** bits) % 256).join('.');

/** Whether an entry of `NO_PROXY` matches, by the same rules as Node. */
function matchesNoProxyEntry(entry: string, { hostname, host }: URL): boolean {
  if (['*', hostname, host].includes(entry) || (entry.startsWith('*.') && hostname.endsWith(entry.slice(1))))
    return true;
  const [first = '', last = ''] = entry.split('-');
  if (![hostname, first, last].every(isIPv4)) return false;
  return parseIpv4(first) <= parseIpv4(hostname) && parseIpv4(hostname) <= parseIpv4(last);
}

/** Removes user and password from the URLs in a message. Node's proxy errors include them. */
export const stripUrlCredentials = (message: string): string => message.replace(/:\/\/[^/\s]*@/g, '://');
