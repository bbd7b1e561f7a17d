import { createGuardedHttp, type Http, type HttpSettings } from '#io/http/http.ts';
import { AddressRefused, OriginNotAllowed } from '#io/http/http-errors.ts';
import type { OutboundAllowlist } from '#io/http/http-guard.ts';
import type { CaptureDeps } from './deps.ts';

const VPC_REMEDY =
  'Give the node `vpc` in the config, and deploy again: without it, a Lambda calls only public host names, over HTTPS.';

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

/** Creates a client that may call only what `buildOutboundAllowlist` allows. */
export function createCaptureHttp(
  { http: createHttp = createGuardedHttp }: Pick<CaptureDeps, 'http'>,
  urls: readonly string[],
  isPrivateNetwork = false,
  settings?: HttpSettings,
): Http {
  const http = createHttp(buildOutboundAllowlist(urls, isPrivateNetwork), settings);
  if (isPrivateNetwork) return http;
  return (url, call) =>
    http(url, call).catch((error: unknown) => {
      // The guard's own remedies are for a machine, where every address in the config may be called.
      const needsVpc = error instanceof AddressRefused || error instanceof OriginNotAllowed;
      throw needsVpc ? Object.assign(error, { remedy: VPC_REMEDY }) : error;
    });
}
