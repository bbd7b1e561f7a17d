import { defineError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';

/** A URL may not be called. Errors in this file name only origin and path, because a query may hold a secret. */
export const OriginNotAllowed = defineError('OriginNotAllowed', 'usage', (why: string) => [
  `no call was made: ${why}`,
  'Write the URL into the config in its plain form: scheme, host and port.',
]);

/** A host name has an address that must not be called. */
export const AddressRefused = defineError(
  'AddressRefused',
  'refused',
  (host: string, address: string, what: string) => [
    `no call was made: ${host} has the address ${address}, a ${what} address`,
    'Check the DNS record. Private addresses are called only if the config has the full origin.',
  ],
);

export const HostUnreachable = defineError(
  'HostUnreachable',
  'external',
  (where: string, why: string, options?: ErrorOptions) => [
    `${where} cannot be reached: ${why}`,
    'Check that it runs and can be reached from here, then try again.',
    options,
  ],
);

/** The HTTP proxy refused to connect to the host. `viaProxy` is a phrase such as ` through the proxy HOST`. */
export const ProxyRefused = defineError(
  'ProxyRefused',
  'external',
  (where: string, viaProxy: string, answer: string) => [
    `${where} was not reached${viaProxy}, which answers ${answer}`,
    'Allow this host in the proxy, or add it to NO_PROXY if it can be reached directly.',
  ],
);

export class RequestTimedOut extends defineError('RequestTimedOut', 'external') {
  /** `answer`: something has accepted the connection. */
  readonly phase: 'connect' | 'answer';

  constructor(where: string, phase: 'connect' | 'answer', milliseconds: number) {
    super(`${where} did not ${phase} within ${milliseconds / 1000} s`, 'Check the load of that host, then try again.');
    this.phase = phase;
  }
}

export const TlsFailed = defineError('TlsFailed', 'external', (where: string, code: string, options?: ErrorOptions) => [
  `the certificate of ${where} was not accepted: ${code}`,
  'Check the host name, and that the certificate is valid and from an authority that this machine trusts.',
  options,
]);

export const RedirectRefused = defineError(
  'RedirectRefused',
  'violation',
  (where: string, status: number, target: string) => [
    `${where} answered ${status}, a redirect to ${target}; redirects are never followed`,
    'Write the final URL into the config.',
  ],
);

export const BodyTooLarge = defineError('BodyTooLarge', 'violation', (where: string, limit: number) => [
  `${where} answers with more than ${formatBytes(limit)}`,
  'Check the URL in the config: no endpoint that we call has such long answers.',
]);

/** The response is compressed despite `accept-encoding: identity`. It could expand to any size. */
export const EncodedBody = defineError('EncodedBody', 'violation', (where: string) => [
  `${where} sends a compressed answer, although we asked for a plain one`,
  'Turn compression off in the proxy in front of it.',
]);
