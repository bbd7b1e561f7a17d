import { getMemberPrefix } from '../../../src/core/names.ts';
import { createS3Memory, type S3Memory, type S3Request, type S3Response } from '../../fakes/aws/s3-memory.ts';
import type { Need } from './policies.ts';
import type { Resource } from './resources.ts';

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

/** The buckets of an app, and any other that a request names. `members`: the owners of those others. */
export function createBuckets(resources: readonly Resource[], members: Readonly<Record<string, string>>) {
  const stores = new Map<string, S3Memory>();
  const findBucket = (bucket: string) => resources.find(({ arn }) => arn === `arn:aws:s3:::${bucket}`);
  const getStore = (bucket: string): S3Memory => {
    const store = stores.get(bucket) ?? createS3Memory();
    stores.set(bucket, store);
    store.owners.set(bucket, findBucket(bucket)?.account ?? members[bucket] ?? '');
    if (bucket in members) store.allows = isAllowedByMember;
    return store;
  };
  const parseCopySource = ({ headers }: S3Request) => {
    const [bucket, ...path] = headers['x-amz-copy-source']?.split('/') ?? [];
    return bucket === undefined ? undefined : { bucket, key: decodeURIComponent(path.join('/')) };
  };

  /** S3 uses the bucket's key with the rights of the caller. */
  const listKeyNeeds = (bucket: string, action: string): S3Need[] => {
    const { properties, region, arn = '' } = findBucket(bucket) ?? {};
    const [rule] = properties?.['BucketEncryption'].ServerSideEncryptionConfiguration ?? [];
    const context = { 'kms:ViaService': `s3.${region}.amazonaws.com`, 'kms:EncryptionContext:aws:s3:arn': arn };
    return rule === undefined ? [] : [{ action, resource: rule.ServerSideEncryptionByDefault.KMSMasterKeyID, context }];
  };
  const listReadNeeds = ({ bucket, key }: { bucket: string; key: string }): S3Need[] => [
    { action: 's3:GetObject', resource: `arn:aws:s3:::${bucket}/${key}` },
    ...listKeyNeeds(bucket, 'kms:Decrypt'),
  ];

  return {
    getStore,
    listNeeds(request: S3Request): S3Need[] {
      const { operation, bucket, key, headers } = request;
      const resource = `arn:aws:s3:::${bucket}${key === '' ? '' : `/${key}`}`;
      const action = ACTIONS[operation];
      if (action === 'GetObject') return listReadNeeds(request);
      if (action !== undefined) return [{ action: `s3:${action}`, resource }];
      const creates = ['PutObject', 'CopyObject', 'CompleteMultipartUpload'].includes(operation);
      const condition = headers['if-none-match'] === undefined ? {} : { 's3:if-none-match': '*' };
      const source = parseCopySource(request);
      return [
        { action: 's3:PutObject', resource, context: { 's3:ObjectCreationOperation': String(creates), ...condition } },
        ...('x-amz-object-lock-mode' in headers ? [{ action: 's3:PutObjectRetention', resource }] : []),
        ...listKeyNeeds(bucket, 'kms:GenerateDataKey'),
        ...(source === undefined ? [] : listReadNeeds(source)),
      ];
    },
    answer(request: S3Request): S3Response {
      const store = getStore(request.bucket);
      const source = parseCopySource(request);
      const original = source && getStore(source.bucket).objects.get(source.key);
      if (original === undefined) return store.answer(request);
      // A store copies only within itself.
      const { 'x-amz-source-expected-bucket-owner': _, ...headers } = request.headers;
      store.objects.set('original', original);
      const answer = store.answer({ ...request, headers: { ...headers, 'x-amz-copy-source': 'any/original' } });
      store.objects.delete('original');
      return answer;
    },
  };
}
