import { type _Object, HeadObjectCommand, type HeadObjectOutput } from '@aws-sdk/client-s3';
import { describeCharge } from '#core/storage/storage-classes.ts';
import type { Thaw } from '#core/storage/thaw.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { ColdObject, type StoredObject } from '#core/vault.ts';
import { getObjectParams, type S3Bucket } from './bucket.ts';
import { getHttpStatus, hasErrorName, translateS3Error } from './errors.ts';

/** Makes a listing say whether an archived object is thawing or thawed. */
export const WITH_RESTORE_STATUS = { OptionalObjectAttributes: ['RestoreStatus' as const] };

/** Glacier Instant Retrieval, `GLACIER_IR`, needs no thaw. */
const ARCHIVE_CLASSES: readonly (string | undefined)[] = ['GLACIER', 'DEEP_ARCHIVE'];
const TIERED_CLASS = 'INTELLIGENT_TIERING';

/** How long a thawed copy stays: enough for a weekend, and a restore that must be repeated. */
const THAWED_DAYS = 7;

type Coldness = Pick<StoredObject, 'isArchived' | 'mayBeArchived' | 'thaw' | 'chargedClass'>;

/** An object of the vault. `id` selects a version other than the current one. */
interface ObjectName {
  readonly key: string;
  readonly id?: string | undefined;
}

export function getListedColdness(bucket: S3Bucket, object: ObjectName, listed: _Object): Coldness {
  const { StorageClass, RestoreStatus } = listed;
  const isUnderWay = RestoreStatus?.IsRestoreInProgress === true;
  const isThawed = RestoreStatus?.RestoreExpiryDate !== undefined;

  const isArchived = StorageClass === TIERED_CLASS ? isUnderWay : ARCHIVE_CLASSES.includes(StorageClass) && !isThawed;
  if (isArchived) return { isArchived, thaw: describeThaw(bucket, object, StorageClass, isUnderWay) };
  return StorageClass === TIERED_CLASS ? { mayBeArchived: true } : describeCharge(StorageClass);
}

/** Finds the tier of an object in Intelligent-Tiering. Unlike a read, this does not move it to a costlier tier. */
export async function resolveColdness(bucket: S3Bucket, listed: StoredObject, id?: string): Promise<StoredObject> {
  const { mayBeArchived, ...object } = listed;
  if (mayBeArchived !== true) return listed;

  const name = { key: object.key, id };
  const head = await readHeadIfAllowed(bucket, name);
  if (head === undefined) return listed;
  if (head.ArchiveStatus === undefined) return object;
  return { ...object, isArchived: true, thaw: describeThaw(bucket, name, TIERED_CLASS, isThawing(head)) };
}

/** Whether S3 has refused to read or copy an object because it is cold. */
export const isColdRefusal = (error: unknown): boolean =>
  hasErrorName(error, 'InvalidObjectState', 'ObjectNotInActiveTierError');

/** The refusal does not say whether a thaw is under way, so this makes one more request. */
export async function createColdError(bucket: S3Bucket, object: ObjectName, cause: unknown): Promise<ColdObject> {
  const head = await readHeadIfAllowed(bucket, object);
  const storageClass = head?.StorageClass ?? (cause as _Object).StorageClass;

  return new ColdObject(bucket.url, object.key, describeThaw(bucket, object, storageClass, isThawing(head)), { cause });
}

const isThawing = (head: HeadObjectOutput | undefined): boolean =>
  head?.Restore?.includes('ongoing-request="true"') === true;

/** Undefined if the object is gone, or if this identity may only list it. */
async function readHeadIfAllowed(bucket: S3Bucket, { key, id }: ObjectName): Promise<HeadObjectOutput | undefined> {
  try {
    return await bucket.client.send(new HeadObjectCommand({ ...getObjectParams(bucket, key), VersionId: id }));
  } catch (error) {
    if (getHttpStatus(error) === 403 || getHttpStatus(error) === 404) return undefined;
    throw translateS3Error(bucket, error);
  }
}

function describeThaw(
  { bucket, prefix, region, endpoint }: S3Bucket,
  { key, id }: ObjectName,
  storageClass: string | undefined,
  isUnderWay: boolean,
): Thaw {
  const place = ['--bucket', bucket];
  if (region !== undefined) place.push('--region', region);
  // An endpoint may include a password.
  if (endpoint !== undefined) place.push('--endpoint-url', endpoint.replace(/\/\/[^/]*@/, '//'));
  const format = (action: string, ...options: string[]): string =>
    ['aws', 's3api', action, ...place, ...options].map(quoteShellArg).join(' ');

  // Intelligent-Tiering moves the object itself back, and rejects a number of days.
  const isTiered = storageClass === TIERED_CLASS;
  const request = ['--restore-request', isTiered ? '{}' : `Days=${THAWED_DAYS}`];
  const object = { name: prefix + key, isUnderWay };
  if (id !== undefined)
    return { ...object, command: format('restore-object', ...request, `--version-id=${id}`, '--key') };

  const filter = (isTiered ? [TIERED_CLASS] : ARCHIVE_CLASSES).map((each) => `StorageClass=='${each}'`).join('||');
  const listCommand = `${format('list-objects-v2')} --query "Contents[?${filter}].[Key]" --output text --prefix`;
  return { ...object, command: format('restore-object', ...request, '--key'), listCommand };
}
