import { expect, test } from '@jest/globals';
import { outboundFrom } from '../../../lambdas/start-capture/outbound.ts';
import { guardUrl } from '../../../src/io/http-guard.ts';

test('a Lambda calls the hosts that the config names, and private addresses only inside a private network', () => {
  const hosts = ['wallet.internal', 'auth.example.com', 'scan.example.com'];
  const urls = hosts.map((host) => `https://${host}/path`);
  expect(outboundFrom(urls)).toEqual({ origins: [], hosts });
  const origins = hosts.map((host) => `https://${host}`);
  expect(outboundFrom(urls, true)).toEqual({ origins, hosts });
  expect(() => guardUrl('http://wallet.internal/api', outboundFrom(urls, true))).toThrow();
});
