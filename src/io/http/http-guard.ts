import { lookup } from 'node:dns/promises';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { AddressRefused, OriginNotAllowed } from './http-errors.ts';

/** Where calls may go. Anything else is refused before a name is resolved. */
export interface OutboundAllowlist {
  /** Exact origins from the node's config. They may use plain HTTP, and loopback, private or numeric addresses. */
  readonly origins: readonly string[];
  /** Host names that may be called over HTTPS on any port, at public addresses only. */
  readonly hosts?: readonly string[];
}

export interface Address {
  readonly address: string;
  readonly family: number;
}

/** All addresses of a host name. */
export type Resolve = (host: string) => Promise<readonly Address[]>;

export const resolveWithSystemDns: Resolve = (host) => lookup(host, { all: true });

/** Allows exactly the origins of these URLs. Throws `OriginNotAllowed` for a URL that is not in plain form. */
export function createOriginAllowlist(urls: readonly string[]): OutboundAllowlist {
  return { origins: urls.map((url) => parseCanonicalUrl(url).origin) };
}

/**
 * Returns the URL if it may be called. Parsers read `0x7f.1`, `2130706433` or `[::ffff:127.0.0.1]` as 127.0.0.1, and
 * drop tabs and backslashes. So the text must have host and port exactly as the parser prints them, and nothing else.
 */
export function parseAllowedUrl(urlText: string, outbound: OutboundAllowlist): URL {
  const url = parseCanonicalUrl(urlText);
  const literal = isIP(stripBrackets(url.hostname)) !== 0;
  const named = outbound.origins.includes(url.origin);
  const listed = url.protocol === 'https:' && !literal && outbound.hosts?.includes(url.hostname) === true;
  if (!named && !listed) throw new OriginNotAllowed(`${url.origin} is not an origin in the config`);
  if (literal) assertAddressAllowed(url.hostname, stripBrackets(url.hostname), named);
  return url;
}

function parseCanonicalUrl(urlText: string): URL {
  const [, authority] = /^https?:\/\/([^/?#]*)/.exec(urlText) ?? [];
  if (authority === undefined) throw new OriginNotAllowed('the URL does not start with https:// or http://');
  if (/[\\\p{White_Space}\p{Cc}]/u.test(urlText))
    throw new OriginNotAllowed('the URL has a backslash, a space or a control character');
  if (authority.includes('@')) throw new OriginNotAllowed('the URL has a user name or a password');
  const url = URL.parse(urlText);
  if (url === null) throw new OriginNotAllowed('the URL cannot be read');
  const spellings = [url.host, `${url.hostname}:${url.protocol === 'https:' ? 443 : 80}`];
  if (!spellings.includes(authority.toLowerCase())) {
    throw new OriginNotAllowed(`the URL must write its host as ${url.host}`);
  }
  return url;
}

/**
 * Resolves a name once, refuses it if any of its addresses may not be called, and connects only to these addresses.
 * Private and loopback addresses are allowed only if the first argument is true: the config lists the full origin.
 */
export function createGuardedLookup(allowsPrivate: boolean, resolve: Resolve): LookupFunction {
  return (host, options, done) => {
    resolveAllowedAddresses(host, allowsPrivate, resolve).then(
      ([first, ...others]) => {
        if (options.all === true) done(null, [first, ...others]);
        else done(null, first.address, first.family);
      },
      (error: Error) => done(error, ''),
    );
  };
}

async function resolveAllowedAddresses(
  host: string,
  allowsPrivate: boolean,
  resolve: Resolve,
): Promise<[Address, ...Address[]]> {
  const [first, ...others] = isLocalhost(host) ? LOOPBACK : await resolve(host);
  if (first === undefined) throw Object.assign(new Error(`${host} has no address`), { code: 'ENOTFOUND' });
  for (const { address } of [first, ...others]) assertAddressAllowed(host, address, allowsPrivate);
  return [first, ...others];
}

/** RFC 6761: these names always mean this machine, whatever a name server answers. */
const isLocalhost = (host: string): boolean => /(?:^|\.)localhost\.?$/.test(host);
const LOOPBACK: readonly Address[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
];

function assertAddressAllowed(host: string, address: string, allowsPrivate: boolean): void {
  const scope = classifyAddress(address);
  if (scope !== 'public' && (scope === 'forbidden' || !allowsPrivate)) throw new AddressRefused(host, address, scope);
}

/** `forbidden`: link-local (cloud metadata answers there), multicast, unspecified, reserved. */
type Scope = 'public' | 'private' | 'loopback' | 'forbidden';

export function classifyAddress(address: string): Scope {
  const family = isIP(address);
  if (family === 0 || address.includes('%')) return 'forbidden';
  if (family === 6) return classifyIpv6Address(address);
  if (LOOPBACK4.check(address)) return 'loopback';
  if (PRIVATE4.check(address)) return 'private';
  return FORBIDDEN4.check(address) ? 'forbidden' : 'public';
}

function classifyIpv6Address(address: string): Scope {
  const plain = stripBrackets(new URL(`http://[${address}]`).hostname);
  if (plain === '::1') return 'loopback';
  // IPv4-mapped and NAT64 addresses (RFC 6052) have the real address in their last four bytes.
  const [, high, low] = /^(?:::ffff|64:ff9b:):([0-9a-f]+):([0-9a-f]+)$/.exec(plain) ?? [];
  if (high !== undefined && low !== undefined)
    return classifyAddress(formatIpv4(Number.parseInt(high, 16), Number.parseInt(low, 16)));
  if (FORBIDDEN6.check(plain, 'ipv6')) return 'forbidden';
  if (PRIVATE6.check(plain, 'ipv6')) return 'private';
  return GLOBAL6.check(plain, 'ipv6') ? 'public' : 'forbidden';
}

const formatIpv4 = (high16Bits: number, low16Bits: number): string =>
  [high16Bits >> 8, high16Bits & 255, low16Bits >> 8, low16Bits & 255].join('.');

const stripBrackets = (hostname: string): string => hostname.replace(/^\[(.*)\]$/, '$1');

function createBlockList(family: 'ipv4' | 'ipv6', subnets: readonly string[]): BlockList {
  const list = new BlockList();
  for (const subnet of subnets) {
    const [net = '', bits] = subnet.split('/');
    list.addSubnet(net, Number(bits), family);
  }
  return list;
}

/** IANA special-purpose address registries (RFC 6890 and its successors). */
const LOOPBACK4 = createBlockList('ipv4', ['127.0.0.0/8']);
/** The last two are no private ranges by RFC 1918, but VPCs use them for the pods of EKS. */
const PRIVATE4 = createBlockList('ipv4', [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '198.19.0.0/16',
]);
const FORBIDDEN4 = createBlockList('ipv4', [
  '0.0.0.0/8',
  '169.254.0.0/16',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.88.99.0/24',
  '198.18.0.0/16',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '224.0.0.0/3',
]);
const PRIVATE6 = createBlockList('ipv6', ['fc00::/7']);
/** IPv6 ranges that are never called: AWS instance metadata, Teredo tunnels, documentation, and 6to4 tunnels. */
const FORBIDDEN6 = createBlockList('ipv6', ['fd00:ec2::/32', '2001::/32', '2001:db8::/32', '2002::/16']);
const GLOBAL6 = createBlockList('ipv6', ['2000::/3']);
