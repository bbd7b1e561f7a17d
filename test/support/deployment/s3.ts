import { getMemberPrefix } from '#core/names.ts';
import { createS3Memory, type S3Memory, type S3Request, type S3Response } from '../../fakes/aws/s3-memory.ts';
import type { Need } from './policies.ts';
import type { Resource } from './resources.ts';
import { addVersions, isLockRenewal } from './versions.ts';

type S3Need = Omit<Need, 'role'>;

const ACTIONS: Partial<Record<S3Request['operation'], string>> = {
  GetObject: 'GetObject',
  HeadObject: 'GetObject',
  DeleteObject: 'DeleteObject',
  ListObjectsV2: 'ListBucket',
  ListObjectVersions: 'ListBucketVersions',
  GetObjectRetention: 'GetObjectRetention',
  HeadBucket: 'ListBucket',
  AbortMultipartUpload: 'AbortMultipartUpload',
  ListMultipartUploads: 'ListBucketMultipartUploads',
  ListParts: 'ListMultipartUploadParts',
  GetBucketVersioning: 'GetBucketVersioning',
  GetBucketLifecycleConfiguration: 'GetLifecycleConfiguration',
  GetObjectLockConfiguration: 'GetBucketObjectLockConfiguration',
};

/** A member lets us add files under our prefix, and neither replace nor delete any. */
const isAllowedByMember = ({ operation, key, headers }: S3Request): boolean =>
  operation !== 'DeleteObject' &&
  (operation !== 'PutObject' || 'if-none-match' in headers) &&
  (key === '' || key.startsWith(getMemberPrefix('acme', 'bank-a')));

type ObjectAddress = Pick<S3Request, 'bucket' | 'key' | 'query'>;

function parseCopySource({ headers }: S3Request): ObjectAddress | undefined {
  const [address, query] = headers['x-amz-copy-source']?.split('?') ?? [];
  const [bucket, ...path] = address?.split('/') ?? [];
  if (bucket === undefined) return undefined;
  return { bucket, key: decodeURIComponent(path.join('/')), query: new URLSearchParams(query) };
}

/** Reading or deleting an object by its version is another action, also if that version is the current one. */
const toObjectAction = (action: string, { query }: ObjectAddress): string =>
  query.has('versionId') ? `s3:${action}Version` : `s3:${action}`;

/** Empty unless the request sets a lock. */
function listLockNeeds(request: S3Request, resource: string): S3Need[] {
  const until = isLockRenewal(request)
    ? /<RetainUntilDate>([^<]+)/.exec(String(request.body))?.[1]
    : request.headers['x-amz-object-lock-retain-until-date'];
  if (until === undefined) return [];

  const days = String(Math.ceil((Date.parse(until) - Date.now()) / 86_400_000));
  return [{ action: 's3:PutObjectRetention', resource, context: { 's3:object-lock-remaining-retention-days': days } }];
}

/** The buckets of an app, and any other that a request names. `members`: the owners of those others. */
export function createBuckets(resources: readonly Resource[], members: Readonly<Record<string, string>>) {
  const stores = new Map<string, ReturnType<typeof addVersions>>();
  const findBucket = (bucket: string) => resources.find(({ arn }) => arn === `arn:aws:s3:::${bucket}`);
  const openBucket = (bucket: string) => {
    const versioned = stores.get(bucket) ?? addVersions(createS3Memory());
    stores.set(bucket, versioned);
    versioned.store.bucket.pageSize = 1000;
    versioned.store.owners.set(bucket, findBucket(bucket)?.account ?? members[bucket] ?? '');
    if (bucket in members) versioned.store.allows = isAllowedByMember;
    return versioned;
  };
  const getStore = (bucket: string): S3Memory => openBucket(bucket).store;

  /** S3 uses the bucket's key with the rights of the caller. */
  const listKeyNeeds = (bucket: string, action: string): S3Need[] => {
    const { properties, region, arn = '' } = findBucket(bucket) ?? {};
    const [rule] = properties?.['BucketEncryption'].ServerSideEncryptionConfiguration ?? [];
    const context = { 'kms:ViaService': `s3.${region}.amazonaws.com`, 'kms:EncryptionContext:aws:s3:arn': arn };
    return rule === undefined ? [] : [{ action, resource: rule.ServerSideEncryptionByDefault.KMSMasterKeyID, context }];
  };
  const listReadNeeds = (object: ObjectAddress): S3Need[] => [
    { action: toObjectAction('GetObject', object), resource: `arn:aws:s3:::${object.bucket}/${object.key}` },
    ...listKeyNeeds(object.bucket, 'kms:Decrypt'),
  ];

  return {
    getStore,
    save: (bucket: string): Disposable => openBucket(bucket).save(),
    listNeeds(request: S3Request): S3Need[] {
      const { operation, bucket, key, headers } = request;
      const resource = `arn:aws:s3:::${bucket}${key === '' ? '' : `/${key}`}`;
      const action = ACTIONS[operation];
      if (action === 'GetObject') return listReadNeeds(request);
      if (action === 'DeleteObject') return [{ action: toObjectAction(action, request), resource }];
      if (isLockRenewal(request)) return listLockNeeds(request, resource);
      if (action !== undefined) return [{ action: `s3:${action}`, resource }];
      const creates = ['PutObject', 'CopyObject', 'CompleteMultipartUpload'].includes(operation);
      const condition = headers['if-none-match'] === undefined ? {} : { 's3:if-none-match': '*' };
      const source = parseCopySource(request);
      return [
        { action: 's3:PutObject', resource, context: { 's3:ObjectCreationOperation': String(creates), ...condition } },
        ...listLockNeeds(request, resource),
        ...listKeyNeeds(bucket, 'kms:GenerateDataKey'),
        ...(source === undefined ? [] : listReadNeeds(source)),
      ];
    },
    answer(request: S3Request): S3Response {
      const versioned = openBucket(request.bucket);
      const { store } = versioned;
      const source = parseCopySource(request);
      const original = source && getStore(source.bucket).objects.get(source.key);
      if (original === undefined) return versioned.answer(request);
      // A store copies only within itself.
      const { 'x-amz-source-expected-bucket-owner': _, ...headers } = request.headers;
      store.objects.set('original', original);
      const answer = versioned.answer({ ...request, headers: { ...headers, 'x-amz-copy-source': 'any/original' } });
      store.objects.delete('original');
      return answer;
    },
  };
}
