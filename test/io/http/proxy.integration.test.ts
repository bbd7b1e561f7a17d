import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ListBucketsCommand } from '@aws-sdk/client-s3';
import { afterEach, describe, expect, test } from '@jest/globals';
import { configureProxyFromEnv } from '#aws/clients/proxy-handler.ts';
import { trustCaBundle } from '#aws/clients/request-handler.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { readProxySettings } from '#io/http/proxy.ts';
import { createLoopbackCertificate } from '../../support/certificate.ts';
import { startForwardProxy } from '../../support/forward-proxy.ts';
import { serve } from '../../support/loopback.ts';

/** Nobody listens there but by way of the proxy. */
const OUTSIDE = '127.0.0.9';
const LOGIN = 'me:s3cret';

describe('proxy environment variables', () => {
  const chooseProxyFor = (none: string, url: string, more: NodeJS.ProcessEnv = { HTTPS_PROXY: 'proxy.bank:3128' }) =>
    readProxySettings({ NO_PROXY: none, ...more })?.describeRoute(new URL(url));

  test.each([
    ['', 'https://s3.eu-central-1.amazonaws.com', ' through the proxy proxy.bank:3128'],
    ['', 'https://localhost:8443', ''],
    ['', 'https://[::1]:8443', ''],
    ['', 'http://node.example', ''],
    ['example.com', 'https://s3.example.com', ''],
    ['.example.com', 'https://example.com', ''],
    ['example.com', 'https://notexample.com', ' through the proxy proxy.bank:3128'],
    ['10.0.0.0/8, .svc', 'https://10.1.2.3:8545', ''],
    ['10.0.0.0/8', 'https://11.1.2.3', ' through the proxy proxy.bank:3128'],
    ['192.168.7.9/31', 'https://192.168.7.8', ''],
    ['*', 'https://example.com', ''],
  ])('NO_PROXY=%s decides whether a call to %s is sent directly or by proxy%s', (none, url, by) => {
    expect(chooseProxyFor(none, url)).toBe(by);
  });

  test('https_proxy overrides HTTPS_PROXY, an empty value is ignored, and the proxy login is not printed', () => {
    const env = { https_proxy: `http://${LOGIN}@small:1`, HTTPS_PROXY: 'http://capital:2' };
    expect(chooseProxyFor('', 'https://example.com', env)).toBe(' through the proxy small:1');
    expect(readProxySettings({ HTTPS_PROXY: '', NO_PROXY: 'x' })).toBeUndefined();
  });
});

describe('behind a proxy', () => {
  afterEach(() => configureProxyFromEnv({}));

  test('calls go through the proxy with its login, except for hosts in NO_PROXY', async () => {
    await using proxy = await startForwardProxy();
    await using service = await serve((_, answer) => answer.end('here'));
    const env = { HTTP_PROXY: `http://${LOGIN}@127.0.0.1:${proxy.port}`, NO_PROXY: '127.0.0.8' };
    const origins = [OUTSIDE, '127.0.0.8', '127.0.0.1'].map((host) => `http://${host}:${service.port}`);
    const [outside = '', bypassed = '', own = ''] = origins;
    const http = createGuardedHttp({ origins }, { proxy: readProxySettings(env) });
    expect(String((await http(`${outside}/x`)).body)).toBe('here');
    expect(String((await http(own)).body)).toBe('here');
    await expect(http(bypassed)).rejects.toMatchObject({ message: expect.not.stringContaining('proxy') });
    expect(proxy.asked).toEqual([`GET ${outside}/x Basic ${Buffer.from(LOGIN).toString('base64')}`]);
  });

  test('hosts that the config does not allow are not called through a proxy either', async () => {
    await using proxy = await startForwardProxy();
    const proxied = `http://127.0.0.1:${proxy.port}`;
    const http = createGuardedHttp(
      { origins: [], hosts: ['scan.example'] },
      { proxy: readProxySettings({ HTTPS_PROXY: proxied, HTTP_PROXY: proxied }) },
    );
    for (const url of ['https://other.example', 'http://scan.example', 'https://169.254.169.254']) {
      await expect(http(url)).rejects.toMatchObject({ name: 'OriginNotAllowed' });
    }
    expect(proxy.asked).toEqual([]);
  });

  test('a refusing or missing proxy is reported without its login', async () => {
    const proxy = await startForwardProxy();
    proxy.refuse = 403;
    const env = { HTTPS_PROXY: `http://${LOGIN}@127.0.0.1:${proxy.port}` };
    const call = () =>
      createGuardedHttp(
        { origins: [], hosts: ['scan.example'] },
        { proxy: readProxySettings(env) },
      )('https://scan.example/api');
    const name = `through the proxy 127.0.0.1:${proxy.port}`;
    const refused = await call().catch((error: unknown) => error);
    expect(refused).toMatchObject({
      name: 'ProxyRefused',
      message: expect.stringContaining(`${name}, which answers 403`),
    });
    expect(refused).not.toHaveProperty('cause');
    await proxy[Symbol.asyncDispose]();
    await expect(call()).rejects.toMatchObject({ name: 'HostUnreachable', message: expect.stringContaining(name) });
  });

  test('AWS SDK calls go through the configured proxy, and their errors name the proxy', async () => {
    await using proxy = await startForwardProxy();
    await using s3 = await serve((_, answer) => answer.end('<ListAllMyBucketsResult/>'));
    const connection = { region: 'us-east-1', credentials: { accessKeyId: 'a', secretAccessKey: 'b' } };
    const by = `http://${LOGIN}@127.0.0.1:${proxy.port}`;
    configureProxyFromEnv({ HTTP_PROXY: by, HTTPS_PROXY: by });
    await createS3Client({ ...connection, endpoint: `http://${OUTSIDE}:${s3.port}` }).send(new ListBucketsCommand());
    expect(proxy.asked).toEqual([expect.stringContaining(`GET http://${OUTSIDE}:${s3.port}/`)]);
    proxy.refuse = 403;
    const failed = createS3Client({ ...connection, endpoint: 'https://s3.example' }).send(new ListBucketsCommand());
    const error = await failed.catch((reason: unknown) => reason as Error);
    expect(error).toMatchObject({ message: expect.stringContaining(`through the proxy 127.0.0.1:${proxy.port}`) });
    expect(String((error as Error).message)).not.toContain(LOGIN);
  });
});

test('AWS SDK calls trust the authority in the file of AWS_CA_BUNDLE', async () => {
  const { key, cert } = await createLoopbackCertificate();
  const s3 = createServer({ key, cert }, (_, answer) => answer.end('<ListAllMyBucketsResult/>'));
  await once(s3.listen(0, '127.0.0.1'), 'listening');
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-ca-'));
  const endpoint = `https://127.0.0.1:${(s3.address() as AddressInfo).port}`;
  const connection = { endpoint, region: 'us-east-1', credentials: { accessKeyId: 'a', secretAccessKey: 'b' } };
  const list = () => createS3Client(connection).send(new ListBucketsCommand());
  try {
    await expect(list()).rejects.toThrow('self-signed certificate');
    writeFileSync(join(folder, 'bundle.pem'), cert);
    trustCaBundle(join(folder, 'bundle.pem'));
    expect((await list()).$metadata.httpStatusCode).toBe(200);
  } finally {
    s3.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  }
});
