import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { type CountingVault, KEYS_PER_PAGE } from '#test/fakes/counting-vault.ts';

/** A bucket whose name starts with this lists versions. */
export const VERSIONED = 'versioned-';

/** There, an object whose key starts with this is listed as a version under a delete marker. */
export const DELETED_PREFIX = 'states/deleted/';

export const RESET_PATH = '/reset';

interface Answer {
  readonly status: number;
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Serves vaults as buckets on loopback, with S3's page size, and counts requests and bytes sent. No multipart uploads. */
export async function startBucketServer() {
  const buckets = new Map<string, CountingVault>();
  const counter = { requests: 0, listings: 0, bytes: 0 };
  const latency = { ms: 0 };
  const respond = async (request: IncomingMessage, response: ServerResponse) => {
    // A client starts the count again, after work that is not to be measured.
    if (request.url === RESET_PATH) {
      Object.assign(counter, { requests: 0, listings: 0 });
      return void response.end();
    }
    counter.requests += 1;
    if (/[?&](list-type|versions)=/.test(request.url ?? '')) counter.listings += 1;
    const sent = await buffer(request);
    if (latency.ms > 0) await sleep(latency.ms);
    const { status, body = '', headers } = await answerRequest(buckets, request, sent);
    counter.bytes += Buffer.byteLength(body);
    response.writeHead(status, { 'content-length': Buffer.byteLength(body), ...headers }).end(body);
  };
  const server = createServer((request, response) => void respond(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { endpoint, buckets, counter, latency, stop: () => server.close().closeAllConnections() };
}

const etags = new WeakMap<Uint8Array, string>();

function getEtag(body: Uint8Array): string {
  const etag = etags.get(body) ?? `"${createHash('md5').update(body).digest('hex')}"`;
  etags.set(body, etag);
  return etag;
}

const refuse = (status: number, code: string): Answer => ({ status, body: `<Error><Code>${code}</Code></Error>` });

async function answerRequest(
  buckets: ReadonlyMap<string, CountingVault>,
  { url = '', method, headers }: IncomingMessage,
  sent: Buffer,
): Promise<Answer> {
  const { pathname, searchParams: query } = new URL(url, 'http://bucket');
  const [, name = '', ...path] = decodeURIComponent(pathname).split('/');
  const key = path.join('/');
  const vault = buckets.get(name);
  if (vault === undefined) return refuse(404, 'NoSuchBucket');
  if (key === '' && query.has('versions') && name.startsWith(VERSIONED))
    return { status: 200, body: await formatVersions(vault, query) };
  if (key === '')
    return { status: 200, body: query.has('list-type') ? await formatListing(vault, query) : '<None></None>' };
  if (query.has('retention')) return refuse(404, 'NoSuchObjectLockConfiguration');
  if (method === 'PUT')
    return (await vault.putOnce(key, sent))
      ? { status: 200, headers: { etag: getEtag(sent) } }
      : refuse(412, 'PreconditionFailed');
  if (method === 'DELETE') return vault.remove(key).then(() => ({ status: 204 }));
  const body = vault.objects.get(key);
  if (body === undefined) return refuse(404, 'NoSuchKey');
  const [, start, end] = /^bytes=(\d+)-(\d*)$/.exec(headers.range ?? '') ?? [];
  const etag = getEtag(body);
  if (start === undefined) return { status: 200, body, headers: { etag } };
  if (Number(start) >= body.length) return refuse(416, 'InvalidRange');

  const part = body.subarray(Number(start), end === '' ? undefined : Number(end) + 1);
  const position = `bytes ${start}-${Number(start) + part.length - 1}/${body.length}`;
  return { status: 206, body: part, headers: { etag, 'content-range': position } };
}

async function formatListing(vault: CountingVault, query: URLSearchParams): Promise<string> {
  const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
  const size = Math.min(KEYS_PER_PAGE, Number(query.get('max-keys') ?? KEYS_PER_PAGE));
  const { keys, isTruncated } = vault.listPage(query.get('prefix') ?? '', after, size);
  const contents = (await Promise.all(keys.map((key) => vault.stat(key)))).map(
    (object) =>
      `<Contents><Key>${object?.key}</Key><Size>${object?.size}</Size><LastModified>${object?.modifiedAt.toISOString()}</LastModified></Contents>`,
  );
  const next = isTruncated ? `<NextContinuationToken>${keys.at(-1)}</NextContinuationToken>` : '';
  return `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated>${next}${contents.join('')}</ListBucketResult>`;
}

async function formatVersions(vault: CountingVault, query: URLSearchParams): Promise<string> {
  const after = query.get('key-marker') ?? '';
  const size = Math.min(
    after.startsWith(DELETED_PREFIX) ? KEYS_PER_PAGE / 2 : KEYS_PER_PAGE,
    Number(query.get('max-keys') ?? Infinity),
  );
  const { keys, isTruncated } = vault.listPage(query.get('prefix') ?? '', after, size);
  const entries = (await Promise.all(keys.map((key) => vault.stat(key)))).map((object) => {
    const isDeleted = object?.key.startsWith(DELETED_PREFIX) === true;
    const about = `<Key>${object?.key}</Key><LastModified>${object?.modifiedAt.toISOString()}</LastModified>`;
    const marker = `<DeleteMarker>${about}<VersionId>2</VersionId><IsLatest>true</IsLatest></DeleteMarker>`;
    return `${isDeleted ? marker : ''}<Version>${about}<VersionId>1</VersionId><IsLatest>${!isDeleted}</IsLatest><Size>${object?.size}</Size></Version>`;
  });
  const next = isTruncated ? `<NextKeyMarker>${keys.at(-1)}</NextKeyMarker>` : '';
  return `<ListVersionsResult><IsTruncated>${isTruncated}</IsTruncated>${next}${entries.join('')}</ListVersionsResult>`;
}
