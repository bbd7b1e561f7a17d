import { buildS3Error, type S3Memory, type S3Request, type S3Response } from '../../fakes/aws/s3-memory.ts';

type StoredObject = NonNullable<ReturnType<S3Memory['objects']['get']>>;

interface Version {
  readonly id: string;
  /** Undefined for a delete marker. */
  readonly object: StoredObject | undefined;
  readonly etag: string;
  readonly modified: Date;
}

/** Every lock seems to end this soon, so that a renewal extends it. */
const LOCK_MS = 86_400_000;

export const isLockRenewal = ({ operation, query }: S3Request): boolean =>
  operation === 'PutObject' && query.has('retention');

/** Adds versions and their locks to a store. A listing has one page, and no lock prevents anything. */
export function addVersions(store: S3Memory) {
  /** By key, newest first. */
  let histories = new Map<string, readonly Version[]>();
  let lastId = 0;

  function answerAndRecord(request: S3Request): S3Response {
    const { key } = request;
    const before = store.objects.get(key);
    const response = store.answer(request);
    const object = store.objects.get(key);
    if (object === before) return response;

    lastId += 1;
    const etag = response.headers?.['etag'] ?? '';
    const version = { id: `version-${lastId}`, object, etag, modified: object?.modified ?? new Date() };
    histories.set(key, [version, ...(histories.get(key) ?? [])]);
    return response;
  }

  function readVersion(request: S3Request): S3Response {
    const { object } = histories.get(request.key)?.find(({ id }) => id === request.query.get('versionId')) ?? {};
    if (object === undefined) return buildS3Error(404, 'NoSuchVersion');

    store.objects.set('version', object);
    const response = store.answer({ ...request, key: 'version' });
    store.objects.delete('version');
    return response;
  }

  function listVersions({ query }: S3Request): S3Response {
    const isListed = (key: string) =>
      key.startsWith(query.get('prefix') ?? '') && key > (query.get('key-marker') ?? '');
    const keys = [...histories.keys()].filter(isListed).sort();
    const entries = keys.flatMap((key) => histories.get(key)?.map((each, age) => formatVersion(key, each, age === 0)));
    return { status: 200, body: `<R><IsTruncated>false</IsTruncated>${entries.join('')}</R>` };
  }

  return {
    store,
    answer(request: S3Request): S3Response {
      if (isLockRenewal(request)) return { status: 200 };
      if (request.operation === 'GetObjectRetention') return describeLock();
      if (request.operation === 'ListObjectVersions') return listVersions(request);
      return request.query.has('versionId') ? readVersion(request) : answerAndRecord(request);
    },
    /** Disposing of the result takes the store back to its present contents. */
    save(): Disposable {
      const saved = { objects: new Map(store.objects), histories: new Map(histories) };
      return {
        [Symbol.dispose]() {
          histories = saved.histories;
          store.objects.clear();
          for (const [key, object] of saved.objects) store.objects.set(key, object);
        },
      };
    },
  };
}

function describeLock(): S3Response {
  const until = new Date(Date.now() + LOCK_MS).toISOString();
  return {
    status: 200,
    body: `<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>${until}</RetainUntilDate></Retention>`,
  };
}

function formatVersion(key: string, { id, object, etag, modified }: Version, isLatest: boolean): string {
  const identity = `<Key>${key}</Key><VersionId>${id}</VersionId><IsLatest>${isLatest}</IsLatest>`;
  const fields = `${identity}<LastModified>${modified.toISOString()}</LastModified>`;
  if (object === undefined) return `<DeleteMarker>${fields}</DeleteMarker>`;
  return `<Version>${fields}<ETag>${etag}</ETag><Size>${object.body.length}</Size></Version>`;
}
