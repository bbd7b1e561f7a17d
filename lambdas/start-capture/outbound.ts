import type { Outbound } from '../../src/io/http-guard.ts';

/**
 * Allows the servers of these addresses, which are from the config: over HTTPS and at public addresses, or at any if the
 * config puts the node into a private network.
 */
export function outboundFrom(urls: readonly string[], isPrivate = false): Outbound {
  const called = urls.map((each) => new URL(each));
  return {
    origins: isPrivate ? called.map(({ origin }) => origin) : [],
    hosts: called.map(({ hostname }) => hostname),
  };
}
