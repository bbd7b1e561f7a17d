import '../support/no-pauses.ts';
import type { ServerResponse } from 'node:http';
import { describe, expect, jest, test } from '@jest/globals';
import type { VaultLocation } from '#config/schema.ts';
import { openStore } from '#features/shared/vaults.ts';
import { systemRetryTiming } from '#io/async/retry.ts';
import '../support/emulators/stores.ts';
import { captureRejection } from '../support/errors.ts';
import { GATEWAY_CAUSES, sendNginxPage, toGatewayMessage } from '../support/gateway-pages.ts';
import { type Handler, serve } from '../support/loopback.ts';

const secrets = { env: {}, readFile: async () => '', secretsManager: async () => '' };
const DATE = 'Wed, 30 Dec 2026 12:00:00 GMT';
const XML = { 'content-type': 'application/xml' };
const JSON_TYPE = { 'content-type': 'application/json' };

interface MockStore {
  readonly name: string;
  readonly locate: (endpoint: string) => VaultLocation;
  /** Lists the one object `a`. */
  readonly list: (response: ServerResponse) => unknown;
  readonly deletedStatus: number;
  readonly slowDown: (response: ServerResponse) => unknown;
  readonly attempts: number;
}

const STORES: MockStore[] = [
  {
    name: 'S3',
    locate: (endpoint) => ({ s3: { bucket: 'backups', region: 'us-east-1', endpoint } }),
    list: (response) =>
      response
        .writeHead(200, XML)
        .end(
          '<ListBucketResult><Contents><Key>a</Key><Size>1</Size><LastModified>2026-12-30T12:00:00Z</LastModified></Contents></ListBucketResult>',
        ),
    deletedStatus: 204,
    slowDown: (response) => response.writeHead(503, XML).end('<Error><Code>SlowDown</Code></Error>'),
    attempts: 5,
  },
  {
    name: 'Google',
    locate: (endpoint) => ({ gcs: { bucket: 'backups', endpoint } }),
    list: (response) => response.writeHead(200, JSON_TYPE).end('{"items":[{"name":"a","size":"1"}]}'),
    deletedStatus: 204,
    slowDown: (response) => response.writeHead(429, JSON_TYPE).end('{"error":{"code":429,"message":"rate"}}'),
    attempts: 4,
  },
  {
    name: 'Azure',
    locate: (origin) => ({ azure: { account: 'acme', container: 'backups', endpoint: `${origin}/acme` } }),
    list: (response) =>
      response
        .writeHead(200, XML)
        .end(
          `<EnumerationResults><Blobs><Blob><Name>a</Name><Properties><Last-Modified>${DATE}</Last-Modified><Content-Length>1</Content-Length></Properties></Blob></Blobs></EnumerationResults>`,
        ),
    deletedStatus: 202,
    slowDown: (response) =>
      response
        .writeHead(503, { ...XML, 'x-ms-error-code': 'ServerBusy' })
        .end('<Error><Code>ServerBusy</Code></Error>'),
    attempts: 4,
  },
];

describe.each(STORES)('a vault on $name', ({ locate, list, deletedStatus, slowDown, attempts }) => {
  async function start(handler: Handler) {
    const server = await serve((request, response) => request.resume().on('end', () => handler(request, response)));
    return { ...server, ...(await openStore(locate(server.origin), { path: String, secrets })) };
  }

  test.each(GATEWAY_CAUSES)(
    'a proxy’s page with status %i is named, and is no empty listing',
    async (status, cause) => {
      await using store = await start((_, response) => sendNginxPage(response, status));

      await expect(store.vault.stat('a')).rejects.toMatchObject({
        name: 'VaultUnavailable',
        message: expect.stringMatching(toGatewayMessage(status, cause)),
      });
    },
  );

  test('a proxy that refuses a download or an upload is named', async () => {
    await using store = await start(({ method, url = '' }, response) =>
      method === 'GET' && url.includes('prefix=') ? list(response) : sendNginxPage(response, 413),
    );

    for (const work of [() => store.vault.get('a'), () => store.vault.putOnce('b', Buffer.from('b'))])
      await expect(work()).rejects.toMatchObject({ remedy: expect.stringContaining('client_max_body_size') });
  });

  test('a deletion outlasts more requests to slow down than a fault has attempts', async () => {
    let deletions = 0;
    await using store = await start(({ method }, response) => {
      if (method !== 'DELETE') return list(response);
      deletions += 1;
      return deletions <= 7 ? slowDown(response) : response.writeHead(deletedStatus).end();
    });

    expect(await store.janitor.remove('a')).toBe(true);
    expect(deletions).toBe(8);
  });

  test('a request is repeated after the time in Retry-After', async () => {
    let requests = 0;
    await using store = await start((_, response) =>
      ++requests === 1 ? sendNginxPage(response, 429, { 'retry-after': '42' }) : list(response),
    );
    jest.mocked(systemRetryTiming.pause).mockClear();

    expect(await store.vault.stat('a')).toMatchObject({ key: 'a' });
    expect(jest.mocked(systemRetryTiming.pause).mock.calls.map(([seconds]) => seconds)).toEqual([42]);
  });

  test.each([502, 503])('a store that is down behind HTTP %i gets only its counted attempts', async (status) => {
    let requests = 0;
    await using store = await start((_, response) => {
      requests += 1;
      sendNginxPage(response, status);
    });

    await captureRejection(store.vault.stat('a'));
    expect(requests).toBe(attempts);
  });
});

test('a signature that a proxy has broken is not blamed on the credentials alone', async () => {
  await using proxy = await serve((_, response) =>
    response.writeHead(403, { ...XML, server: 'nginx' }).end('<Error><Code>SignatureDoesNotMatch</Code></Error>'),
  );
  const s3 = { bucket: 'backups', region: 'us-east-1', endpoint: proxy.origin };
  const { vault } = await openStore({ s3 }, { path: String, secrets });

  await expect(vault.stat('a')).rejects.toMatchObject({ remedy: expect.stringContaining('proxy_set_header Host') });
});

test('a listing on Azure continues at the page that was refused', async () => {
  const markers: (string | null)[] = [];
  await using server = await serve(({ url = '' }, response) => {
    const marker = new URL(url, 'http://azure').searchParams.get('marker');
    if (markers.push(marker) === 2) return sendNginxPage(response, 429);

    const blob = `<Blob><Name>${marker ?? 'a'}</Name><Properties><Last-Modified>${DATE}</Last-Modified></Properties></Blob>`;
    const next = marker === null ? '<NextMarker>b</NextMarker>' : '<NextMarker />';
    return response.writeHead(200, XML).end(`<EnumerationResults><Blobs>${blob}</Blobs>${next}</EnumerationResults>`);
  });
  const azure = { account: 'acme', container: 'backups', endpoint: `${server.origin}/acme` };
  const { vault } = await openStore({ azure }, { path: String, secrets });

  expect(await Array.fromAsync(vault.list(''), ({ key }) => key)).toEqual(['a', 'b']);
  expect(markers).toEqual([null, 'b', 'b']);
});
