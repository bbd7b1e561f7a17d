import { expect, test } from '@jest/globals';
import { parseAllowedUrl } from '#io/http/http-guard.ts';
import { buildOutboundAllowlist, createCaptureHttp } from '#lambdas/start-capture/outbound.ts';

test('a Lambda’s outbound allowlist permits private addresses only inside a VPC', () => {
  const hosts = ['wallet.internal', 'auth.example.com', 'scan.example.com'];
  const urls = hosts.map((host) => `https://${host}/path`);
  expect(buildOutboundAllowlist(urls)).toEqual({ origins: [], hosts });
  const origins = hosts.map((host) => `https://${host}`);
  expect(buildOutboundAllowlist(urls, true)).toEqual({ origins, hosts });
  expect(() => parseAllowedUrl('http://wallet.internal/api', buildOutboundAllowlist(urls, true))).toThrow();
});

test('a backup Lambda refuses to call a private IP address unless `vpc` is configured', async () => {
  const call = (url: string) => createCaptureHttp({}, [url], false, { resolve: async () => [loopback] })(url);
  const loopback = { address: '127.0.0.1', family: 4 };
  const remedy = expect.stringContaining('`vpc`');
  await expect(call('https://127.0.0.1:9/api')).rejects.toMatchObject({ name: 'OriginNotAllowed', remedy });
  await expect(call('https://wallet.localhost:9/api')).rejects.toMatchObject({ name: 'AddressRefused', remedy });
});
