import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { AddressRefused, OriginNotAllowed } from '#io/http/http-errors.ts';
import { classifyAddress, createGuardedLookup, createOriginAllowlist, parseAllowedUrl } from '#io/http/http-guard.ts';

const byte = fc.nat(255);

/** One way to write a number below 256 in a URL. */
const spelt = (value: number) =>
  fc.constantFrom(String(value), `0x${value.toString(16)}`, `0${value.toString(8)}`, `0X${value.toString(16)}`);

/** Ways in which WHATWG URLs let an IPv4 address be written. */
const literal4 = fc.tuple(byte, byte, byte, byte).chain(([a, b, c, d]) =>
  fc.oneof(
    fc.constant(String(((a * 256 + b) * 256 + c) * 256 + d)),
    fc.constant(`0x${((((a * 256 + b) * 256 + c) * 256 + d) >>> 0).toString(16)}`),
    fc.tuple(spelt(a), spelt(b), spelt(c), spelt(d)).map((parts) => parts.join('.')),
    fc.tuple(spelt(a), fc.constant(String((b * 256 + c) * 256 + d))).map((parts) => parts.join('.')),
    fc.constant(`[::ffff:${a}.${b}.${c}.${d}]`),
    fc.constant(`[::${a}.${b}.${c}.${d}]`),
    fc.constant(`${a}.${b}.${c}.${d}.`),
    fc.constant(`${a}。${b}｡${c}．${d}`),
    fc.constant(`%3${a % 10}.${b}.${c}.${d}`),
  ),
);

describe('parseAllowedUrl', () => {
  const outbound = { origins: ['https://named.example', 'http://10.0.0.5:8545'], hosts: ['listed.example'] };

  test.each([
    'https://named.example/v0/x?y=z',
    'https://named.example:443/',
    'https://NAMED.example/',
    'http://10.0.0.5:8545/',
    'https://listed.example:8443/a',
  ])('the outbound allow list accepts %s', (url) => {
    expect(parseAllowedUrl(url, outbound).href).toBe(new URL(url).href);
  });

  test.each([
    ['another port', 'https://named.example:444/'],
    ['another scheme of a named host', 'http://named.example/'],
    ['an allowed host over plain HTTP', 'http://listed.example/'],
    ['a host name that only ends like an allowed one', 'https://evil-listed.example/'],
    ['a subdomain of an allowed host', 'https://a.listed.example/'],
    ['a user', 'https://user@named.example/'],
    ['a user and password', 'https://user:pass@named.example/'],
    ['a backslash', 'https://named.example\\@evil.example/'],
    ['a tab in the host', 'https://named\t.example/'],
    ['a newline in the path', 'https://named.example/a\nb'],
    ['a space before it', ' https://named.example/'],
    ['another protocol', 'file:///etc/passwd'],
    ['no slashes', 'https:named.example'],
    ['three slashes', 'https:///named.example'],
    ['a percent in the host', 'https://%6eamed.example/'],
    ['full-width letters', 'https://ｎamed.example/'],
    ['a trailing dot', 'https://named.example./'],
    ['nothing', ''],
  ])('the outbound allow list refuses a URL with %s', (_, url) => {
    expect(() => parseAllowedUrl(url, outbound)).toThrow(OriginNotAllowed);
  });

  test('the error for a refused outbound URL hides its password', () => {
    expect(() => parseAllowedUrl('https://user:hunter2@named.example/', outbound)).toThrow(/^(?!.*hunter2)/s);
  });

  test('an IPv4 address that is not allow-listed is refused in every notation', async () => {
    await fc.assert(
      fc.property(literal4, fc.constantFrom('http', 'https'), (host, scheme) => {
        expect(() => parseAllowedUrl(`${scheme}://${host}/`, outbound)).toThrow(OriginNotAllowed);
      }),
    );
  });

  test('an allow-listed private IP address is accepted only in canonical notation', async () => {
    const names = fc.oneof(
      fc.tuple(fc.constantFrom('10', '127'), byte, byte, byte).map((parts) => parts.join('.')),
      fc.constantFrom('192.168.1.1', '172.31.0.9', '[::1]', '[fd12::1]', '[::ffff:7f00:1]'),
    );
    await fc.assert(
      fc.property(names, literal4, (host, other) => {
        const opened = createOriginAllowlist([`http://${host}:81/`]);
        expect(parseAllowedUrl(`http://${host}:81/path`, opened).hostname).toBe(host);
        expect(() => parseAllowedUrl(`http://${other}:81/path`, opened)).toThrow(
          other === host ? /never/ : OriginNotAllowed,
        );
      }),
    );
  });

  test.each(['http://169.254.169.254/latest', 'http://0.0.0.0/', 'http://[fe80::1]/', 'http://[fd00:ec2::254]/'])(
    'the address %s is refused even if it is on the allow list',
    (url) => {
      expect(() => parseAllowedUrl(url, createOriginAllowlist([url]))).toThrow(AddressRefused);
    },
  );
});

describe('scopeOf', () => {
  test.each([
    ['8.8.8.8', 'public'],
    ['172.15.255.255', 'public'],
    ['172.16.0.0', 'private'],
    ['172.32.0.0', 'public'],
    ['100.64.0.1', 'private'],
    ['100.128.0.1', 'public'],
    ['198.18.255.255', 'forbidden'],
    ['198.19.0.0', 'private'],
    ['198.19.255.255', 'private'],
    ['198.20.0.0', 'public'],
    ['127.255.255.255', 'loopback'],
    ['169.254.169.254', 'forbidden'],
    ['0.1.2.3', 'forbidden'],
    ['224.0.0.1', 'forbidden'],
    ['255.255.255.255', 'forbidden'],
    ['2606:4700::1111', 'public'],
    ['::1', 'loopback'],
    ['::', 'forbidden'],
    ['::127.0.0.1', 'forbidden'],
    ['::ffff:127.0.0.1', 'loopback'],
    ['::ffff:10.1.1.1', 'private'],
    ['::ffff:8.8.8.8', 'public'],
    ['64:ff9b::8.8.8.8', 'public'],
    ['64:ff9b::169.254.169.254', 'forbidden'],
    ['64:ff9b:1::1', 'forbidden'],
    ['2002:7f00:1::', 'forbidden'],
    ['fe80::1', 'forbidden'],
    ['fe80::1%eth0', 'forbidden'],
    ['fc00::1', 'private'],
    ['fd00:ec2::254', 'forbidden'],
    ['ff02::1', 'forbidden'],
    ['2001:db8::1', 'forbidden'],
    ['not an address', 'forbidden'],
  ])('the check of outgoing requests classifies the IP address %s as %s', (address, scope) => {
    expect(classifyAddress(address)).toBe(scope);
  });
});

describe('createGuardedLookup', () => {
  const lookup = (opened: boolean, ...addresses: string[]) =>
    new Promise((resolve, reject) => {
      const resolved = async () => addresses.map((address) => ({ address, family: address.includes(':') ? 6 : 4 }));
      const done = (error: Error | null, found: unknown) => (error === null ? resolve(found) : reject(error));
      createGuardedLookup(opened, resolved)('host.example', { all: true }, done);
    });

  test('the DNS check before an HTTP call accepts a public host, and keeps its IPv4 and IPv6 addresses', async () => {
    await expect(lookup(false, '8.8.8.8', '2606:4700::1111')).resolves.toHaveLength(2);
  });

  test('a host name is refused if any of its addresses is forbidden', async () => {
    await expect(lookup(false, '8.8.8.8', '127.0.0.1')).rejects.toThrow(AddressRefused);
    await expect(lookup(false, '10.0.0.1')).rejects.toThrow(AddressRefused);
    await expect(lookup(true, '10.0.0.1')).resolves.toHaveLength(1);
    await expect(lookup(true, '10.0.0.1', '169.254.169.254')).rejects.toThrow(AddressRefused);
  });

  test('a host name without an address is an error', async () => {
    await expect(lookup(true)).rejects.toThrow('no address');
  });

  test.each(['localhost', 'wallet.localhost', 'a.b.localhost.'])(
    '%s resolves to this machine without DNS',
    async (host) => {
      const found = await new Promise((resolve, reject) => {
        const ask = () => Promise.reject(new Error('asked'));
        createGuardedLookup(true, ask)(host, { all: true }, (error, all) =>
          error === null ? resolve(all) : reject(error),
        );
      });
      expect(found).toEqual([
        { address: '127.0.0.1', family: 4 },
        { address: '::1', family: 6 },
      ]);
    },
  );
});
