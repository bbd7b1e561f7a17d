/** Names of this machine, as `URL` writes them. Connections to 0.0.0.0 also end here. */
const THIS_MACHINE = /^(?:localhost\.?|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]|\[::ffff:7f00:1\])$/;

/**
 * Normalises an address, so that two forms of the same server and path are equal. Undefined if it is not an address.
 */
export function serverBehind(url: string): string | undefined {
  const parsed = URL.parse(url);
  if (parsed === null) return undefined;
  const { protocol, hostname, port, pathname, search } = parsed;
  const host = THIS_MACHINE.test(hostname) ? 'localhost' : hostname.replace(/\.$/, '');
  const usual = protocol === 'https:' ? '443' : '80';
  return `${host}:${port === '' ? usual : port}${pathname.replace(/\/+$/, '')}${search}`;
}
