import { CreateMultipartUploadCommand, HeadObjectCommand, UploadPartCopyCommand } from '@aws-sdk/client-s3';
import pLimit from 'p-limit';
import { bytesText } from '../../core/bytes-text.ts';
import { HistoryDamaged } from '../../core/chain/chain.ts';
import { type Deliverable, MemberUnavailable, type Stored } from '../../core/members/delivery.ts';
import { allOrNone } from '../all-or-none.ts';
import { type CopySource, copyPartFrom, type S3Bucket, atKey as sourceKey } from '../s3/bucket.ts';
import { isCalled, statusOf, unlessS3 } from '../s3/errors.ts';
import { type Part, partsOf } from '../s3/part-sizes.ts';
import { base64Of, type MemberBucket, newObject, type Putting } from './bucket.ts';
import { retry } from './errors.ts';
import { completeUpload, type Upload, uploading } from './upload.ts';

/** S3 copies the parts by itself, so eight at once cost us nothing. */
const PARALLEL = 8;

/**
 * Lets S3 copy an object from the vault's bucket, once. Looks at the object in the vault first, with the same rights as
 * the copy. So a fault of our own side rejects with `HistoryDamaged` or `VaultUnavailable`, and does not count as the
 * member's.
 */
export async function copyOnce(to: MemberBucket, from: S3Bucket, putting: Putting): Promise<Stored> {
  const { item } = putting;
  const source = await lookAtSealed(to, from, item);
  try {
    return await copyParts(to, source, putting);
  } catch (error) {
    if (isCalled(error, 'NoSuchKey')) throw missing(item, { cause: error });
    if (statusOf(error) !== 412) throw error;
    // Only the source has a condition here: `completeUpload` has the one about the member's key.
    throw notAsSealed(item);
  }
}

/**
 * Copies an object of the vault as deliveries do, to another key at the member. Resolves to false if the vault does not
 * have the object.
 */
export async function copyTo(
  to: MemberBucket,
  from: S3Bucket,
  key: string,
  { item, signal }: Putting,
): Promise<boolean> {
  const source = await look(to, from, key);
  if (source !== undefined) await copyParts(to, source, { item, signal });
  return source !== undefined;
}

/** Rejects with `HistoryDamaged` if the object is missing, or if its size or digest is not the sealed one. */
async function lookAtSealed(to: MemberBucket, bucket: S3Bucket, item: Deliverable): Promise<CopySource> {
  const found = await look(to, bucket, item.key);
  if (found === undefined) throw missing(item);
  const sealed = base64Of(item);
  if (found.size !== item.size || (found.sha256 ?? sealed) !== sealed || found.etag === '') throw notAsSealed(item);
  return found;
}

/** Undefined if the object is missing. `sha256`: in base64, if S3 has that of the whole object. */
async function look(
  to: MemberBucket,
  bucket: S3Bucket,
  key: string,
): Promise<(CopySource & { readonly sha256: string | undefined }) | undefined> {
  const head = new HeadObjectCommand({ ...sourceKey(bucket, key), ChecksumMode: 'ENABLED' });
  const found = await unlessS3(
    bucket,
    'NotFound',
    retry(to, undefined, () => bucket.client.send(head)),
  );
  if (found === undefined) return undefined;
  const { ContentLength: size = Number.NaN, ETag: etag = '', ChecksumSHA256, ChecksumType } = found;
  return { bucket, key, size, etag, sha256: ChecksumType === 'COMPOSITE' ? undefined : ChecksumSHA256 };
}

/**
 * Always in parts, also a small object. Members' policies demand a condition, and AWS contradicts itself about
 * CopyObject there: it fails "with a 501 Not Implemented response" ("Enforce conditional writes on Amazon S3 buckets",
 * S3 User Guide), or takes `If-None-Match` (CopyObject, S3 API reference). CopyObject also copies annotations, which
 * needs more rights.
 */
async function copyParts(to: MemberBucket, source: CopySource, { item, signal }: Putting): Promise<Stored> {
  const whole = { ChecksumAlgorithm: 'CRC64NVME', ChecksumType: 'FULL_OBJECT' } as const;
  const begin = new CreateMultipartUploadCommand({ ...newObject(to, item.key), ...whole });
  const late = to.copyWithin === undefined ? undefined : AbortSignal.timeout(to.copyWithin);
  return uploading(to, begin, signal, async (upload) => {
    const failed = new AbortController();
    const ending = AbortSignal.any([signal, failed.signal, ...(late === undefined ? [] : [late])]);
    const limit = pLimit(PARALLEL);
    const parts = partsOf(source.size).map((part) => limit(() => copyPart(to, source, { upload, part }, ending)));
    const copied = await allOrNone(parts, failed);
    signal.throwIfAborted();
    return completeUpload(to, upload, copied);
  }).catch((error: unknown) => {
    throw late !== undefined && error === late.reason ? tooLate(to, item) : error;
  });
}

const tooLate = ({ url, copyWithin = 0 }: MemberBucket, { key, size }: Deliverable): MemberUnavailable =>
  new MemberUnavailable(
    `S3 has not copied the ${bytesText(size)} of ${key} to ${url} within ${copyWithin / 1000} s, and the copy is aborted`,
    'It is retried automatically. If that never succeeds, the file is too large for one turn: see docs/deliver.md.',
  );

async function copyPart(
  to: MemberBucket,
  source: CopySource,
  { upload, part }: { readonly upload: Upload; readonly part: Part },
  signal: AbortSignal,
) {
  const PartNumber = part.number;
  const request = { ...upload.at, PartNumber, ...copyPartFrom(source, part) };
  const answer = await retry(to, signal, () =>
    to.client.send(new UploadPartCopyCommand(request), { abortSignal: signal }),
  );
  // S3 may want the checksum of each part again when the upload ends.
  const { ETag, ChecksumCRC64NVME } = answer.CopyPartResult ?? {};
  return { PartNumber, ETag, ChecksumCRC64NVME };
}

const BRING_BACK =
  'Run `ledgerhold verify --all`, restore the files that it names from another copy, and deliver again.';

const missing = ({ key }: Deliverable, options?: ErrorOptions): HistoryDamaged =>
  new HistoryDamaged(`${key} is missing in the vault, so no member gets it`, BRING_BACK, options);

const notAsSealed = ({ key }: Deliverable): HistoryDamaged =>
  new HistoryDamaged(`${key} in the vault has changed since it was sealed, so no member gets it`, BRING_BACK);
