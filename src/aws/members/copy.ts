import { CreateMultipartUploadCommand, HeadObjectCommand, UploadPartCopyCommand } from '@aws-sdk/client-s3';
import { HistoryDamaged } from '#core/chain/chain.ts';
import { type Deliverable, MemberUnavailable, type Stored } from '#core/members/delivery.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { mapAbortable } from '#io/async/map-concurrent.ts';
import { type CopySource, getCopySourceParams, type S3Bucket, getObjectParams as sourceKey } from '../s3/bucket.ts';
import { createColdError, isColdRefusal } from '../s3/cold.ts';
import { callS3IgnoringError, getHttpStatus, hasErrorName } from '../s3/errors.ts';
import { type PartRange, splitIntoParts } from '../s3/part-sizes.ts';
import { getNewMemberObjectParams, type MemberBucket, type PutRequest, toBase64Digest } from './bucket.ts';
import { withS3Retry } from './errors.ts';
import { completeUploadIfKeyAbsent, withMultipartUpload } from './upload.ts';

/** S3 copies the parts server-side, so eight concurrent copies use none of our bandwidth or memory. */
const PART_CONCURRENCY = 8;

/**
 * Copies an object from the vault's bucket server-side, unless the member already has the key. The source is checked
 * first, with the same permissions as the copy. That way a problem on our side rejects with `HistoryDamaged` or
 * `VaultUnavailable` and is not blamed on the member.
 */
export async function copySealedObject(
  target: MemberBucket,
  vaultBucket: S3Bucket,
  request: PutRequest,
): Promise<Stored> {
  const { item } = request;
  const source = await requireSealedObject(target, vaultBucket, item);
  try {
    return await copyViaMultipartUpload(target, source, request);
  } catch (error) {
    if (hasErrorName(error, 'NoSuchKey')) throw createMissingObjectError(item, { cause: error });
    if (isColdRefusal(error)) throw await createColdError(vaultBucket, { key: item.key }, error);
    if (getHttpStatus(error) !== 412) throw error;
    // A 412 here means that the source changed. `completeUploadIfKeyAbsent` handles the condition on the member's key.
    throw createChangedObjectError(item);
  }
}

/** Copies an object of the vault as deliveries do, to another key at the member. Does nothing if the vault lacks it. */
export async function copyVaultObjectIfPresent(
  target: MemberBucket,
  vaultBucket: S3Bucket,
  key: string,
  request: PutRequest,
): Promise<void> {
  const source = await statVaultObject(target, vaultBucket, key);
  if (source !== undefined) await copyViaMultipartUpload(target, source, request);
}

/** Rejects with `HistoryDamaged` if the object is missing, or if its size or digest is not the sealed one. */
async function requireSealedObject(target: MemberBucket, bucket: S3Bucket, item: Deliverable): Promise<CopySource> {
  const found = await statVaultObject(target, bucket, item.key);
  if (found === undefined) throw createMissingObjectError(item);
  const sealed = toBase64Digest(item);
  if (found.size !== item.size || (found.sha256 ?? sealed) !== sealed || found.etag === '')
    throw createChangedObjectError(item);
  return found;
}

/** Returns undefined if the object is missing. `sha256` is in base64, and set only if S3 has a full-object digest. */
async function statVaultObject(
  target: MemberBucket,
  bucket: S3Bucket,
  key: string,
): Promise<(CopySource & { readonly sha256: string | undefined }) | undefined> {
  const head = new HeadObjectCommand({ ...sourceKey(bucket, key), ChecksumMode: 'ENABLED' });
  const found = await callS3IgnoringError(
    bucket,
    'NotFound',
    withS3Retry(target, undefined, () => bucket.client.send(head)),
  );
  if (found === undefined) return undefined;
  const { ContentLength: size = Number.NaN, ETag: etag = '', ChecksumSHA256, ChecksumType } = found;
  return { bucket, key, size, etag, sha256: ChecksumType === 'COMPOSITE' ? undefined : ChecksumSHA256 };
}

/**
 * Copies even a small object in parts. Members' policies require conditional writes, and AWS contradicts itself about
 * CopyObject there: it fails "with a 501 Not Implemented response" ("Enforce conditional writes on Amazon S3 buckets",
 * S3 User Guide), or takes `If-None-Match` (CopyObject, S3 API reference). CopyObject also copies annotations, which
 * needs more permissions.
 */
async function copyViaMultipartUpload(
  target: MemberBucket,
  source: CopySource,
  { item, signal }: PutRequest,
): Promise<Stored> {
  const checksumParams = { ChecksumAlgorithm: 'CRC64NVME', ChecksumType: 'FULL_OBJECT' } as const;
  const begin = new CreateMultipartUploadCommand({ ...getNewMemberObjectParams(target, item.key), ...checksumParams });
  const timeout = target.copyWithin === undefined ? undefined : AbortSignal.timeout(target.copyWithin);
  return withMultipartUpload(target, begin, signal, async (upload) => {
    const copyPart = async (part: PartRange, _index: number, stop: AbortSignal) => {
      const PartNumber = part.number;
      const request = { ...upload.at, PartNumber, ...getCopySourceParams(source, part) };
      const response = await withS3Retry(target, stop, () =>
        target.client.send(new UploadPartCopyCommand(request), { abortSignal: stop }),
      );
      // S3 may require each part's checksum again when the upload is completed.
      const { ETag, ChecksumCRC64NVME } = response.CopyPartResult ?? {};
      return { PartNumber, ETag, ChecksumCRC64NVME };
    };
    const limited = timeout === undefined ? signal : AbortSignal.any([signal, timeout]);
    const copied = await mapAbortable(splitIntoParts(source.size), copyPart, PART_CONCURRENCY, { signal: limited });
    signal.throwIfAborted();
    return completeUploadIfKeyAbsent(target, upload, copied);
  }).catch((error: unknown) => {
    throw timeout !== undefined && error === timeout.reason ? createCopyTimeoutError(target, item) : error;
  });
}

const createCopyTimeoutError = ({ url, copyWithin = 0 }: MemberBucket, { key, size }: Deliverable): MemberUnavailable =>
  new MemberUnavailable(
    `S3 has not copied the ${formatBytes(size)} of ${key} to ${url} within ${copyWithin / 1000} s, and the copy is aborted`,
    'If no retry succeeds, the file is too large to copy in one step: see docs/deliver.md.',
  );

const RESTORE_REMEDY =
  'Run `ledgerhold verify --all`, restore the files that it names from another copy, and deliver again.';

const createMissingObjectError = ({ key }: Deliverable, options?: ErrorOptions): HistoryDamaged =>
  new HistoryDamaged(`${key} is missing in the vault, so no member gets it`, RESTORE_REMEDY, options);

const createChangedObjectError = ({ key }: Deliverable): HistoryDamaged =>
  new HistoryDamaged(`${key} in the vault has changed since it was stored, so no member gets it`, RESTORE_REMEDY);
