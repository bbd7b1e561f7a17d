import type { OutboundAllowlist } from '../../src/io/http-guard.ts';

/**
 * Allows requests to the servers of these configured URLs: only over HTTPS and at public IP addresses, unless the
 * config places the node in a private network.
 */
export function buildOutboundAllowlist(urls: readonly string[], isPrivateNetwork = false): OutboundAllowlist {
  const called = urls.map((each) => new URL(each));
  return {
    origins: isPrivateNetwork ? called.map(({ origin }) => origin) : [],
    hosts: called.map(({ hostname }) => hostname),
  };
}
