import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { RequestListener } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PutObjectCommand } from '@aws-sdk/client-s3';
import { afterEach, describe, expect, test } from '@jest/globals';
import { configureProxyFromEnv } from '#aws/clients/proxy-handler.ts';
import { trustCaBundle } from '#aws/clients/request-handler.ts';
import { createMemberS3Client, createS3Client } from '#aws/s3/client.ts';
import { collect } from '../../support/bytes.ts';
import { createLoopbackCertificate } from '../../support/certificate.ts';
import { startForwardProxy } from '../../support/forward-proxy.ts';
import { serve, serveTls } from '../../support/loopback.ts';

/** From 2 MiB on, the SDK can send `Expect: 100-continue`. */
const BYTES = 3 * 2 ** 20;

/** Reaches a server on 127.0.0.1, but is not exempt from a proxy. */
const PROXIED_HOST = '0.0.0.0';

const CLIENTS = [
  ['a vault', createS3Client],
  ['a member’s bucket', createMemberS3Client],
] as const;

const answerWithSize: RequestListener = (request, response) =>
  void collect(request).then(({ length }) => response.setHeader('etag', length).end());

/** Resolves to the ETag. */
async function upload(createClient: typeof createS3Client, endpoint: string): Promise<string | undefined> {
  const client = createClient({
    endpoint,
    region: 'us-east-1',
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
  });
  const command = new PutObjectCommand({ Bucket: 'vault', Key: 'large', Body: Buffer.alloc(BYTES) });
  return (await client.send(command).finally(() => client.destroy())).ETag;
}

afterEach(() => configureProxyFromEnv({}));

test('a large upload lets the server refuse it before the body is sent', async () => {
  await using s3 = await serve((request, response) => {
    response.setHeader('etag', String(request.headers.expect));
    request.resume().once('end', () => response.end());
  });
  expect(await upload(createS3Client, s3.origin)).toBe('100-continue');
});

describe.each(CLIENTS)('a large upload to %s', (_, createClient) => {
  test('goes through HTTP_PROXY', async () => {
    await using proxy = await startForwardProxy();
    await using s3 = await serve(answerWithSize);
    configureProxyFromEnv({ HTTP_PROXY: `http://127.0.0.1:${proxy.port}` });

    const endpoint = `http://${PROXIED_HOST}:${s3.port}`;
    expect(await upload(createClient, endpoint)).toBe(String(BYTES));
    expect(proxy.asked).toEqual([expect.stringContaining(`PUT ${endpoint}/vault/large`)]);
  });

  test('does not bypass an HTTPS_PROXY that refuses it', async () => {
    await using proxy = await startForwardProxy();
    await using s3 = await serveTls(await createLoopbackCertificate(), answerWithSize);
    proxy.refuse = 403;
    configureProxyFromEnv({ HTTPS_PROXY: `http://127.0.0.1:${proxy.port}` });

    await expect(upload(createClient, `https://${PROXIED_HOST}:${s3.port}`)).rejects.toThrow('403');
    expect(proxy.asked).toContain(`CONNECT ${PROXIED_HOST}:${s3.port}`);
  });
});

// Last, because the process keeps the bundle.
test.each(CLIENTS)('a large upload to %s trusts the authority in AWS_CA_BUNDLE', async (_, createClient) => {
  const { key, cert } = await createLoopbackCertificate();
  await using s3 = await serveTls({ key, cert }, answerWithSize);
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-ca-'));
  await writeFile(join(folder, 'bundle.pem'), cert);
  trustCaBundle(join(folder, 'bundle.pem'));
  await rm(folder, { recursive: true });

  expect(await upload(createClient, s3.origin)).toBe(String(BYTES));
});
