import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { VaultUnfit } from '../../core/vault.ts';
import { atKey, type S3Bucket, type S3VaultOptions, s3Bucket, under } from './bucket.ts';
import { newObject } from './commit.ts';
import { onS3, statusOf } from './errors.ts';
import { list, stat } from './read.ts';
import { put } from './write.ts';

/** Not the folder of the members' canaries, because a copy of a member's files may become a vault. */
const FOLDER = 'canary/vault/';
/** Keys like those of runs. */
const TRIED = `${FOLDER}2026-11-21T08:00:00Z+1.txt`;
const ANOTHER = `${FOLDER}2026-11-21T08:00:00Z+2.txt`;
/** Written after all tests passed. From then on one listing shows it. */
const FIT = `${FOLDER}fit.txt`;

const words = (text: string): Uint8Array => Buffer.from(`Written by Ledgerhold to see ${text}.\n`);

/**
 * Tests what a vault needs in a bucket that is not AWS's: write-once, and complete listings. Writes three small
 * objects. Resolves to false on AWS, where nothing is tested. `again`: test also a bucket that passed before. Rejects
 * with `VaultUnfit` or `VaultUnavailable`.
 */
export async function tryStore(options: S3VaultOptions, again = false): Promise<boolean> {
  const bucket = s3Bucket(options);
  const wasFit = (await stat(bucket, FIT)) !== undefined;
  // Set after the first call, wherever the address came from.
  if (bucket.client.config.isCustomEndpoint !== true) return false;
  if (wasFit && !again) return true;
  await refusesToOverwrite(bucket);
  await refusesToComplete(bucket);
  await put(bucket, ANOTHER, words('whether listings have all there is'));
  await listsAll(bucket);
  await put(bucket, FIT, words('that a vault can be here'));
  return true;
}

async function refusesToOverwrite(bucket: S3Bucket): Promise<void> {
  await putOrUnfit(bucket, words('whether what is written once stays'));
  if (await put(bucket, TRIED, words('whether it can be overwritten'))) throw unfit(bucket, OVERWRITES);
}

/** If the server refuses a conditional write, tries one without the condition to learn whether that is the reason. */
async function putOrUnfit(bucket: S3Bucket, body: Uint8Array): Promise<void> {
  try {
    await put(bucket, TRIED, body);
  } catch (error) {
    const status = statusOf((error as Error).cause);
    if (status !== 501 && status !== 400) throw error;
    const plain = new PutObjectCommand({ ...newObject(bucket, TRIED, 'tried'), Body: body });
    const works = await bucket.client.send(plain).then(
      () => true,
      () => false,
    );
    throw works ? unfit(bucket, `has no conditional writes: it answers ${status} to If-None-Match`, error) : error;
  }
}

/**
 * Large objects get their key by another call, and some servers overwrite there. Only a successful overwrite counts.
 */
async function refusesToComplete(bucket: S3Bucket): Promise<void> {
  const { client } = bucket;
  const target = atKey(bucket, TRIED);
  const completed = async (): Promise<boolean> => {
    const { UploadId } = await client.send(new CreateMultipartUploadCommand(newObject(bucket, TRIED, 'tried')));
    if (UploadId === undefined) return false;
    const upload = { ...target, UploadId };
    const part = { ...upload, PartNumber: 1, Body: words('whether an upload in parts overwrites it') };
    const { ETag } = await client.send(new UploadPartCommand(part));
    const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
    try {
      await client.send(new CompleteMultipartUploadCommand({ ...upload, MultipartUpload, IfNoneMatch: '*' }));
      return true;
    } finally {
      await client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
    }
  };
  if (await completed().catch(() => false)) throw unfit(bucket, OVERWRITES);
}

/** Whether listings have all new objects, in order, from a key on, and across pages. */
async function listsAll(bucket: S3Bucket): Promise<void> {
  const wanted = [TRIED, ANOTHER].join();
  const keys = async (found: AsyncIterable<{ readonly key: string }>): Promise<string> =>
    (await Array.fromAsync(found, ({ key }) => key)).filter((key) => key !== FIT).join();
  const whole = await keys(list(bucket, FOLDER));
  if (whole !== wanted) throw unfit(bucket, 'lists fewer objects than there are, or in the wrong order');
  if ((await keys(list(bucket, FOLDER, TRIED))) !== ANOTHER) throw unfit(bucket, 'cannot begin a listing after a key');
  if ((await keys(pagesOfOne(bucket))) !== wanted)
    throw unfit(bucket, 'repeats or skips objects on the next page of a listing');
}

/** Enough pages, and one more in case the server begins again. */
const MOST_PAGES = 4;

async function* pagesOfOne(bucket: S3Bucket): AsyncGenerator<{ readonly key: string }> {
  let token: string | undefined;
  for (let page = 1; page <= MOST_PAGES; page += 1) {
    const next = token === undefined ? {} : { ContinuationToken: token };
    const asked = new ListObjectsV2Command({ ...bucket.at, Prefix: under(bucket, FOLDER), MaxKeys: 1, ...next });
    const { Contents = [], NextContinuationToken } = await onS3(bucket, bucket.client.send(asked));
    for (const { Key = '' } of Contents) yield { key: Key.slice(bucket.prefix.length) };
    if (NextContinuationToken === undefined) return;
    token = NextContinuationToken;
  }
}

const OVERWRITES = 'overwrites objects although it is asked not to (If-None-Match)';

const unfit = (bucket: S3Bucket, what: string, cause?: unknown) =>
  new VaultUnfit(
    `the server of ${bucket.url} ${what}: sets could be lost there`,
    "Use a server, or a version of it, that has S3's conditional writes and consistent listings, or a vault in a folder.",
    cause === undefined ? {} : { cause },
  );
