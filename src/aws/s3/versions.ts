import {
  type DeleteMarkerEntry,
  GetObjectRetentionCommand,
  type ObjectVersion as ListedVersion,
  ListObjectVersionsCommand,
  type ListObjectVersionsCommandOutput,
} from '@aws-sdk/client-s3';
import type { KeyHistory, ObjectVersion, StoredLock, VaultVersions } from '#core/vault.ts';
import { isValidKey } from '#vault/layout/keys.ts';
import { createS3BucketContext, getListPrefix, getObjectParams, type S3Bucket, type S3VaultOptions } from './bucket.ts';
import { inspectLifecycle } from './bucket-state.ts';
import { WITH_RESTORE_STATUS } from './cold.ts';
import { getHttpStatus, hasErrorName, isDeniedOrUnsupported, translateS3Error } from './errors.ts';
import { guessFolders } from './folders.ts';
import { listObjects, toStoredObject } from './read.ts';
import { readObject } from './read-object.ts';

/** It is separate from `createS3Vault`, so that the Lambdas that need no versions stay small. */
export function createS3Versions(options: S3VaultOptions): VaultVersions {
  const bucket = createS3BucketContext(options);
  let support: VersionSupport | undefined;
  return {
    canList: async () => {
      if (support !== 'listed' && support !== 'unsupported') support = await probeVersionSupport(bucket);
      return support === 'listed' || support === 'empty';
    },
    list: (...args) => listHistories(bucket, ...args),
    guessFolders: (prefix) => guessFolders(bucket, prefix),
    // The current version is read without its id, which would need s3:GetObjectVersion.
    read: ({ key, id, etag, isCurrent }, range) => readObject(bucket, key, range, isCurrent ? { etag } : { id }),
    readLock: (key) => readLock(bucket, key),
    readExpiryDays: async () => (await inspectLifecycle(options))?.versionDays,
  };
}

/** `denied` may change, and an `empty` vault does not show what its server supports. */
type VersionSupport = 'listed' | 'unsupported' | 'denied' | 'empty';

async function probeVersionSupport(bucket: S3Bucket, hasObjects = false): Promise<VersionSupport> {
  const request = new ListObjectVersionsCommand({ ...bucket.at, Prefix: bucket.prefix, MaxKeys: 1 });
  try {
    const { Versions = [], DeleteMarkers = [] } = await bucket.client.send(request);
    if (Versions.length + DeleteMarkers.length > 0) return 'listed';
  } catch (error) {
    if (getHttpStatus(error) === 403 || hasErrorName(error, 'ExpiredToken', 'NoSuchBucket')) return 'denied';
    if (isDeniedOrUnsupported(error)) return 'unsupported';
    throw translateS3Error(bucket, error);
  }
  // A server that ignores the request's kind lists no version of the objects that it has.
  if (hasObjects) return 'unsupported';
  // The first object may arrive between the two listings.
  return (await listObjects(bucket, '', '', 1).next()).done === true ? 'empty' : probeVersionSupport(bucket, true);
}

export async function* listHistories(bucket: S3Bucket, prefix: string, startAfter = '', expected?: number) {
  const request = { ...bucket.at, ...WITH_RESTORE_STATUS, Prefix: getListPrefix(bucket, prefix) };
  let position: object = { MaxKeys: expected, ...(startAfter !== '' && { KeyMarker: bucket.prefix + startAfter }) };
  // The versions of a page's last key may continue on the next page.
  let unfinished: readonly ObjectVersion[] = [];
  for (;;) {
    const sent = bucket.client.send(new ListObjectVersionsCommand({ ...request, ...position }));
    const page = await sent.catch((error: unknown) => {
      throw translateS3Error(bucket, error, 's3:ListBucketVersions');
    });
    const versions = [...unfinished, ...toVersions(bucket, page)].filter(({ key }) => key > startAfter);
    const histories = [...Map.groupBy(versions, ({ key }) => key)].map(toHistory);
    histories.sort((a, b) => (a.key < b.key ? -1 : 1));
    unfinished = (page.IsTruncated === true ? histories.pop()?.versions : undefined) ?? [];
    yield* histories.filter(({ key }) => isValidKey(key));
    if (page.IsTruncated !== true) return;
    position = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
  }
}

function toVersions(bucket: S3Bucket, { Versions = [], DeleteMarkers = [] }: ListObjectVersionsCommandOutput) {
  const toVersion = (entry: ListedVersion & DeleteMarkerEntry, isDeleteMarker: boolean): ObjectVersion => ({
    ...toStoredObject(
      bucket,
      { ...entry, LastModified: parseUlidTime(entry.VersionId) ?? entry.LastModified },
      entry.IsLatest === true ? undefined : entry.VersionId,
    ),
    id: entry.VersionId ?? 'null',
    etag: entry.ETag,
    isCurrent: entry.IsLatest === true,
    isDeleteMarker,
  });
  return [...Versions.map((each) => toVersion(each, false)), ...DeleteMarkers.map((each) => toVersion(each, true))];
}

const ULID_DIGITS = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';

/**
 * versitygw dates a version by the write that replaced it, and a delete marker by the file that it hides. Its version ids
 * are ULIDs, which begin with the true time.
 */
function parseUlidTime(id = ''): Date | undefined {
  if (!/^01[0-9A-HJKMNP-TV-Z]{24}$/.test(id)) return undefined;
  return new Date(Array.from(id.slice(0, 10)).reduce((time, digit) => time * 32 + ULID_DIGITS.indexOf(digit), 0));
}

/**
 * The SDK separates the delete markers from the other versions, and AWS dates both in whole seconds. Within one second,
 * an object counts as newer than a marker, so that a file which was put back is not hidden.
 */
const toHistory = ([key, versions]: [string, ObjectVersion[]]): KeyHistory => ({
  key,
  versions: versions.toSorted(
    (a, b) => Number(b.isCurrent) - Number(a.isCurrent) || b.modifiedAt.getTime() - a.modifiedAt.getTime(),
  ),
});

/** The lock of a version, by default of the current one. */
export async function readLock(bucket: S3Bucket, key: string, id?: string): Promise<StoredLock | 'none' | undefined> {
  try {
    const request = new GetObjectRetentionCommand({ ...getObjectParams(bucket, key), VersionId: id });
    const { Mode, RetainUntilDate: until } = (await bucket.client.send(request)).Retention ?? {};
    return until === undefined ? 'none' : { mode: Mode === 'COMPLIANCE' ? 'compliance' : 'governance', until };
  } catch (error) {
    // A bucket without Object Lock answers `InvalidRequest`.
    if (hasErrorName(error, 'NoSuchObjectLockConfiguration', 'InvalidRequest')) return 'none';
    if (isDeniedOrUnsupported(error)) return undefined;
    throw translateS3Error(bucket, error);
  }
}
