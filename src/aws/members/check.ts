import {
  AbortMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import { validateSubmittedBucket } from '#core/members/bucket-names.ts';
import { type Deliverable, MemberRefused, MemberUnavailable, type Stored } from '#core/members/delivery.ts';
import type { MemberFault } from '#core/members/members.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import type { S3Bucket } from '../s3/bucket.ts';
import { getHttpStatus } from '../s3/errors.ts';
import {
  getBucketParams,
  getMemberObjectParams,
  getNewMemberObjectParams,
  type MemberBucket,
  toBase64Digest,
} from './bucket.ts';
import { copyVaultObjectIfPresent } from './copy.ts';
import { formatS3Error, translateMemberS3Error, withS3Retry } from './errors.ts';
import { createBucketEmptiedFault, createExcessPermissionFault, createUnreachableFault } from './faults.ts';
import { uploadIfAbsent } from './stream.ts';

/** The folder for canary objects. It is the only place where our role may attempt a delete. */
export const CANARY_PREFIX = 'canary/';

/** A key just outside the prefix. Writing it succeeds only if the member's policy is too permissive. */
export const getKeyOutsidePrefix = (prefix: string): string => `${prefix.replace(/\/$/, '')}.outside/canary.txt`;

/** The first successful check writes these canaries. If they disappear, the delivered files are gone too. */
const FIRST_CANARIES = ['first-1', 'first-2', 'first-3'].map((name) =>
  createCanary(`${name}.txt`, 'Left by the first check of Ledgerhold, and expected by every later one.\n'),
);

/** The object used to test copying. Every vault has it by the first delivery, and members may read it. */
const COPY_TEST_KEY = 'format.json';

interface CheckOptions {
  /** The vault's bucket, if deliveries let S3 copy from it. */
  readonly from: S3Bucket | undefined;
  /** The time of the check, which becomes part of the key of the canary (test object). */
  readonly now: Date;
  /** An earlier check of this registration found no fault. */
  readonly wasSound: boolean;
  readonly signal: AbortSignal | undefined;
}

/**
 * Tests which operations the member's bucket allows and denies. Rejects with `MemberUnavailable`, with errors caused on
 * our side, or with the reason of `signal`.
 */
export async function probeMemberBucketForFaults(
  target: MemberBucket,
  options: CheckOptions,
): Promise<readonly MemberFault[]> {
  const { wasSound } = options;
  const registrationFaults = validateSubmittedBucket(target);
  if (registrationFaults.length > 0) return registrationFaults;
  try {
    const faults = [
      ...(await probeForExcessPermissions(target, options)),
      ...(await probeServerSideCopy(target, options)),
    ];
    if (!wasSound && faults.length > 0) return faults;
    return (await probeForLostCanaries(target, options)) ? [createBucketEmptiedFault(target), ...faults] : faults;
  } catch (error) {
    if (error instanceof MemberRefused) return [error.fault];
    // If the bucket worked before, a DNS failure is temporary. For a new bucket the Region may be wrong, which
    // waiting does not fix.
    if (!wasSound && error instanceof MemberUnavailable && isHostNotFound(error.cause)) {
      return [createUnreachableFault(target, formatS3Error(error.cause))];
    }
    throw error;
  }
}

const isHostNotFound = (error: unknown): boolean => (error as { readonly code?: string }).code === 'ENOTFOUND';

/**
 * Tries to overwrite a canary, to delete it, and to write outside the prefix. Rejects with `MemberRefused` if the
 * canary cannot be written.
 */
async function probeForExcessPermissions(
  target: MemberBucket,
  { now, signal }: CheckOptions,
): Promise<readonly MemberFault[]> {
  const testCanary = createTimestampedCanary(now);
  await writeCanary(target, testCanary, signal);
  const object = getMemberObjectParams(target, testCanary.key);
  const overwriteRequest = {
    ...getNewMemberObjectParams(target, testCanary.key),
    Body: testCanary.bytes,
    ChecksumSHA256: toBase64Digest(testCanary),
  };
  const attemptForbiddenOperation = (name: ExcessPermission, attempt: () => Promise<unknown>) =>
    reportFaultUnlessDenied(target, name, attempt, signal);
  const faults = [
    await attemptForbiddenOperation('OVERWRITABLE', () =>
      probeOverwrite(target, new PutObjectCommand(overwriteRequest)),
    ),
    await attemptForbiddenOperation('DELETABLE', () => target.client.send(new DeleteObjectCommand(object))),
    await attemptForbiddenOperation('WIDE_OPEN', () => probeWriteOutsidePrefix(target)),
  ];
  return faults.filter((fault) => fault !== undefined);
}

/** Deliveries copy chain files within S3, which uses other API calls than an upload. This tests those calls. */
async function probeServerSideCopy(
  target: MemberBucket,
  { from, now, signal = AbortSignal.any([]) }: CheckOptions,
): Promise<MemberFault[]> {
  if (from === undefined) return [];
  const item = { ...createTimestampedCanary(now), key: `${CANARY_PREFIX}${now.toISOString()}.copied.json` };
  try {
    await copyVaultObjectIfPresent(target, from, COPY_TEST_KEY, { item, signal });
    return [];
  } catch (error) {
    const translated = translateMemberS3Error(target, error);
    if (translated instanceof MemberRefused) return [translated.fault];
    // S3 denies us access to the vault's object. The member cannot fix that, so the delivery reports it instead.
    if (translated instanceof VaultUnavailable && getHttpStatus(translated.cause) === 403) return [];
    throw translated;
  }
}

/**
 * Writes the first-check canaries, and returns true if one was missing although an earlier check wrote it. Stops at the
 * first missing canary, so that the next check still finds one missing if this check's result is lost.
 */
async function probeForLostCanaries(target: MemberBucket, { wasSound, signal }: CheckOptions): Promise<boolean> {
  for (const each of FIRST_CANARIES) {
    const { outcome } = await writeCanary(target, each, signal);
    if (wasSound && outcome === 'written') return true;
  }
  return false;
}

/** Rejects with the same errors as `Destination.put`. */
export function writeCanary(target: MemberBucket, item: Canary, signal = AbortSignal.any([])): Promise<Stored> {
  return uploadIfAbsent(target, { item, signal, isCanary: true }, () => toByteStream(item.bytes)).catch(
    (error: unknown) => {
      throw translateMemberS3Error(target, error);
    },
  );
}

/** Starting a multipart upload requires write permission but creates no object. */
async function probeWriteOutsidePrefix(target: MemberBucket): Promise<void> {
  const outside = { ...getNewMemberObjectParams(target, 'x'), Key: getKeyOutsidePrefix(target.prefix) };
  const { UploadId } = await target.client.send(new CreateMultipartUploadCommand(outside));
  const upload = { ...getBucketParams(target), Key: outside.Key, UploadId };
  await target.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
}

/** Policies on non-AWS servers cannot deny overwriting. There it is enough that versioning keeps the old object. */
async function probeOverwrite(target: MemberBucket, overwriteRequest: PutObjectCommand): Promise<void> {
  const { VersionId } = await target.client.send(overwriteRequest);
  if (target.otherServer === true && VersionId !== undefined && VersionId !== 'null') throw new OldVersionRetained();
}

class OldVersionRetained extends Error {
  override readonly name = 'OldVersionRetained';
}

type ExcessPermission = Parameters<typeof createExcessPermissionFault>[1];

/** Returns a fault unless the attempt fails with 403. Any other error does not show that the policy denies it. */
async function reportFaultUnlessDenied(
  target: MemberBucket,
  name: ExcessPermission,
  attempt: () => Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<MemberFault | undefined> {
  try {
    await withS3Retry(target, signal, attempt);
    return createExcessPermissionFault(target, name, '');
  } catch (error) {
    if (error instanceof OldVersionRetained) return undefined;
    const translated = translateMemberS3Error(target, error);
    if (!(translated instanceof MemberRefused)) throw translated;
    return getHttpStatus(error) === 403 ? undefined : createExcessPermissionFault(target, name, formatS3Error(error));
  }
}

export type Canary = Deliverable & { readonly bytes: Uint8Array };

/** The canary's key is the timestamp, and its content explains what the file is for. */
export const createTimestampedCanary = (now: Date): Canary =>
  createCanary(
    `${now.toISOString()}.txt`,
    `Written once by Ledgerhold at ${now.toISOString()}, to see that it can be and stays.\n`,
  );

function createCanary(name: string, text: string): Canary {
  const bytes = Buffer.from(text);
  return { key: CANARY_PREFIX + name, size: bytes.length, sha256: sha256(bytes), kind: 'document', bytes };
}
