import { type FaultyS3, startFaultyS3 } from './faulty-s3.ts';
import { buildS3Error, type S3Request, type S3Response } from './s3-memory.ts';

export interface Tier {
  readonly storageClass: 'GLACIER' | 'DEEP_ARCHIVE' | 'GLACIER_IR' | 'INTELLIGENT_TIERING';
  /** In Intelligent-Tiering, `thawed` stands for every tier that can be read. */
  readonly state: 'archived' | 'thawing' | 'thawed';
}

export interface ColdS3 extends FaultyS3 {
  /** By key. Every other object is in the standard class. */
  readonly tiers: Map<string, Tier>;
  /** Archives the existing objects that match, and returns their keys. */
  archive(pattern: RegExp, storageClass?: Tier['storageClass']): string[];
}

/** The fake S3 with storage classes. It lists one version of each object. */
export async function startColdS3(): Promise<ColdS3> {
  const s3 = await startFaultyS3();
  const tiers = new Map<string, Tier>();
  const { answer, objects } = s3.memory;

  s3.memory.answer = (request) => {
    const { operation, headers, key } = request;
    if (operation === 'ListObjectsV2') return addClasses(answer(request), request, tiers);
    if (operation === 'ListObjectVersions') return toVersions(s3.memory.answer(toObjectListing(request)));
    if (operation === 'DeleteObject') tiers.delete(key);

    const source = headers['x-amz-copy-source']?.replace(/^[^/]+\//, '');
    const tier = tiers.get(source === undefined ? key : decodeURIComponent(source));
    if (tier === undefined) return answer(request);

    const isRead = operation === 'GetObject' || source !== undefined;
    if (isRead && tier.state !== 'thawed' && tier.storageClass !== 'GLACIER_IR')
      return buildS3Error(403, 'InvalidObjectState');

    const response = answer(request);
    return { ...response, headers: { ...response.headers, ...toHeaders(tier) } };
  };

  const archive: ColdS3['archive'] = (pattern, storageClass = 'GLACIER') => {
    const keys = [...objects.keys()].filter((key) => pattern.test(key)).sort();
    for (const key of keys) tiers.set(key, { storageClass, state: 'archived' });
    return keys;
  };
  return Object.assign(s3, { tiers, archive });
}

const toHeaders = ({ storageClass, state }: Tier): Record<string, string> => ({
  'x-amz-storage-class': storageClass,
  ...(state === 'thawing' && { 'x-amz-restore': 'ongoing-request="true"' }),
  ...(state !== 'thawed' && storageClass === 'INTELLIGENT_TIERING' && { 'x-amz-archive-status': 'ARCHIVE_ACCESS' }),
});

const RESTORE_STATUS = {
  archived: '',
  thawing: '<RestoreStatus><IsRestoreInProgress>true</IsRestoreInProgress></RestoreStatus>',
  thawed:
    '<RestoreStatus><IsRestoreInProgress>false</IsRestoreInProgress><RestoreExpiryDate>2099-01-01T00:00:00Z</RestoreExpiryDate></RestoreStatus>',
};

/** S3 gives the restore status only on request. */
function addClasses(response: S3Response, { headers }: S3Request, tiers: ColdS3['tiers']): S3Response {
  const withStatus = headers['x-amz-optional-object-attributes'] === 'RestoreStatus';
  const body = String(response.body).replace(/<Key>(.*?)<\/Key>/g, (element, key: string) => {
    const tier = tiers.get(key);
    if (tier === undefined) return element;
    return `${element}<StorageClass>${tier.storageClass}</StorageClass>${withStatus ? RESTORE_STATUS[tier.state] : ''}`;
  });
  return { ...response, body };
}

function toObjectListing(request: S3Request): S3Request {
  const query = new URLSearchParams(request.query);
  query.set('start-after', query.get('key-marker') ?? '');
  return { ...request, operation: 'ListObjectsV2', query };
}

const toVersions = (listing: S3Response): S3Response => ({
  ...listing,
  body: String(listing.body)
    .replaceAll('ListBucketResult', 'ListVersionsResult')
    .replaceAll('NextContinuationToken', 'NextKeyMarker')
    .replaceAll('<Contents>', '<Version><VersionId>1</VersionId><IsLatest>true</IsLatest>')
    .replaceAll('</Contents>', '</Version>'),
});
