import { expect, test } from '@jest/globals';
import { buildOutboundAllowlist } from '../../../lambdas/start-capture/outbound.ts';
import { parseAllowedUrl } from '../../../src/io/http-guard.ts';

test('a Lambda calls the hosts that the config names, and private addresses only inside a private network', () => {
  const hosts = ['wallet.internal', 'auth.example.com', 'scan.example.com'];
  const urls = hosts.map((host) => `https://${host}/path`);
  expect(buildOutboundAllowlist(urls)).toEqual({ origins: [], hosts });
  const origins = hosts.map((host) => `https://${host}`);
  expect(buildOutboundAllowlist(urls, true)).toEqual({ origins, hosts });
  expect(() => parseAllowedUrl('http://wallet.internal/api', buildOutboundAllowlist(urls, true))).toThrow();
});
