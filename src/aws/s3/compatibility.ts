import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import {
  CompleteMultipartUploadCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { PASSED_KEY } from '#core/storage/test-part.ts';
import { VaultUnfit } from '#core/vault.ts';
import { isServerOutage } from '#io/async/outages.ts';
import { succeeds } from '#io/async/succeeds.ts';
import { createS3BucketContext, getListPrefix, type S3Bucket, type S3VaultOptions } from './bucket.ts';
import { getNewObjectParams, tryCommitConditionalWrite } from './commit.ts';
import { awaitS3AndTranslateErrors, getHttpStatus, isS3OrNetworkError } from './errors.ts';
import {
  abortUploadIgnoringErrors,
  beginUpload,
  getCompleteUploadParams,
  type UploadedPart,
  uploadBodyParts,
} from './multipart.ts';
import { listObjects, statObject } from './read.ts';
import { putObjectOnce } from './write.ts';

/** Folder of the test objects. It differs from that of delivery checks, because a member's copy may become a vault. */
const CANARY_FOLDER = 'canary/vault/';
/** The test keys contain the same special characters as the keys of backup runs. */
const FIRST_TEST_KEY = `${CANARY_FOLDER}2026-11-21T08:00:00Z+1.txt`;
const SECOND_TEST_KEY = `${CANARY_FOLDER}2026-11-21T08:00:00Z+2.txt`;

const buildCanaryBody = (testPurpose: string): Uint8Array =>
  Buffer.from(`Written by Ledgerhold to see ${testPurpose}.\n`);

/**
 * Tests that a non-AWS bucket supports what a vault needs: write-once objects and complete listings. Writes three small
 * objects. On AWS it tests nothing and resolves to false. With `retest`, a bucket that passed before is tested again.
 * Rejects with `VaultUnfit` or `VaultUnavailable`.
 */
export async function testCompatibilityIfNotAws(options: S3VaultOptions, retest = false): Promise<boolean> {
  const bucket = createS3BucketContext(options);
  const passedBefore = (await statObject(bucket, PASSED_KEY)) !== undefined;
  // The SDK sets `isCustomEndpoint` during the first request, however the endpoint was configured.
  if (bucket.client.config.isCustomEndpoint !== true) return false;
  if (passedBefore && !retest) return true;
  await assertPutIsWriteOnce(bucket);
  // Small backups work without uploads in parts, so only a retest demands them.
  const overwrite = uploadInPartsOnce(bucket, FIRST_TEST_KEY);
  const ignoreUnsupported = (error: unknown): false => {
    if (retest || isServerOutage(error)) throw error;
    return false;
  };
  if (await overwrite.catch(ignoreUnsupported)) throw createVaultUnfitError(bucket, OVERWRITES);
  if (retest) await uploadInPartsOnce(bucket, SECOND_TEST_KEY);
  else await putObjectOnce(bucket, SECOND_TEST_KEY, buildCanaryBody('whether listings have all there is'));
  await assertListingsComplete(bucket);
  await putObjectOnce(bucket, PASSED_KEY, buildCanaryBody('that a vault can be here'));
  return true;
}

async function assertPutIsWriteOnce(bucket: S3Bucket): Promise<void> {
  await assertConditionalPutWorks(bucket, buildCanaryBody('whether what is written once stays'));
  if (await putObjectOnce(bucket, FIRST_TEST_KEY, buildCanaryBody('whether it can be overwritten')))
    throw createVaultUnfitError(bucket, OVERWRITES);
}

/** If the server refuses a conditional write, tries one without the condition to learn whether that is the reason. */
async function assertConditionalPutWorks(bucket: S3Bucket, body: Uint8Array): Promise<void> {
  try {
    await putObjectOnce(bucket, FIRST_TEST_KEY, body);
  } catch (error) {
    const status = getHttpStatus((error as Error).cause);
    if (status !== 501 && status !== 400) throw error;
    const plain = new PutObjectCommand({ ...(await getNewObjectParams(bucket, FIRST_TEST_KEY, 'tried')), Body: body });
    const works = await succeeds(bucket.client.send(plain));
    throw works
      ? createVaultUnfitError(bucket, `has no conditional writes: it answers ${status} to If-None-Match`, error)
      : error;
  }
}

/**
 * Uploads in parts with the requests of a large backup. Resolves to false if the key is taken. Some servers lack these
 * requests or their checksums, and some ignore If-None-Match in the last one.
 */
async function uploadInPartsOnce(bucket: S3Bucket, key: string): Promise<boolean> {
  const body = Readable.from([buildCanaryBody('whether uploads in parts work')]);
  const signal = AbortSignal.any([]);
  const writeId = randomUUID();
  try {
    const upload = await beginUpload(bucket, key, writeId, signal);
    try {
      const send = (part: UploadedPart) =>
        awaitS3AndTranslateErrors(bucket, bucket.client.send(new UploadPartCommand({ ...upload, ...part })));
      const sent = await uploadBodyParts(body, () => 1024, signal, send);
      const complete = new CompleteMultipartUploadCommand(getCompleteUploadParams(upload, sent));
      return await tryCommitConditionalWrite(bucket, key, writeId, () => bucket.client.send(complete));
    } finally {
      await abortUploadIgnoringErrors(bucket, upload);
    }
  } catch (error) {
    const { cause } = error as Error;
    if (!isS3OrNetworkError(cause) || ![400, 405, 501].includes(getHttpStatus(cause) ?? 0)) throw error;
    throw new VaultUnfit(
      `the server of ${bucket.url} refuses uploads in parts with a CRC-32 or CRC-64 of the whole object (${cause.name}): it takes no file above 16 MiB`,
      'Use a server, or a version of it, that has them, or a vault in a folder.',
      { cause },
    );
  }
}

/** Checks that listings return all new objects in order, honor a start key, and paginate correctly. */
async function assertListingsComplete(bucket: S3Bucket): Promise<void> {
  const expected = [FIRST_TEST_KEY, SECOND_TEST_KEY].join();
  const joinKeysExceptPassedMarker = async (listedObjects: AsyncIterable<{ readonly key: string }>): Promise<string> =>
    (await Array.fromAsync(listedObjects, ({ key }) => key)).filter((key) => key !== PASSED_KEY).join();
  const [listed, listedAfterKey, listedInPages] = await Promise.all([
    joinKeysExceptPassedMarker(listObjects(bucket, CANARY_FOLDER)),
    joinKeysExceptPassedMarker(listObjects(bucket, CANARY_FOLDER, FIRST_TEST_KEY)),
    joinKeysExceptPassedMarker(listOneKeyPerPage(bucket)),
  ]);

  if (listed !== expected)
    throw createVaultUnfitError(bucket, 'lists fewer objects than there are, or in the wrong order');
  if (listedAfterKey !== SECOND_TEST_KEY) throw createVaultUnfitError(bucket, 'cannot begin a listing after a key');
  if (listedInPages !== expected)
    throw createVaultUnfitError(bucket, 'repeats or skips objects on the next page of a listing');
}

/** Enough pages for all test objects, plus one to detect a server that restarts the listing. */
const MAX_PAGES = 4;

async function* listOneKeyPerPage(bucket: S3Bucket): AsyncGenerator<{ readonly key: string }> {
  const request = { ...bucket.at, Prefix: getListPrefix(bucket, CANARY_FOLDER), MaxKeys: 1 };
  let token: string | undefined;
  for (let page = 1; page <= MAX_PAGES; page += 1) {
    const response = bucket.client.send(new ListObjectsV2Command({ ...request, ContinuationToken: token }));
    const { Contents = [], NextContinuationToken } = await awaitS3AndTranslateErrors(bucket, response);
    for (const { Key = '' } of Contents) yield { key: Key.slice(bucket.prefix.length) };
    if (NextContinuationToken === undefined) return;
    token = NextContinuationToken;
  }
}

const OVERWRITES = 'overwrites objects although it is asked not to (If-None-Match)';

const createVaultUnfitError = (bucket: S3Bucket, serverDefect: string, cause?: unknown) =>
  new VaultUnfit(
    `the server of ${bucket.url} ${serverDefect}: backups could be lost there`,
    "Use a server, or a version of it, that has S3's conditional writes and consistent listings, or a vault in a folder.",
    cause === undefined ? {} : { cause },
  );
