import {
  AbortMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import { faultsOfClaim } from '../../core/members/bucket-names.ts';
import { type Deliverable, MemberRefused, MemberUnavailable, type Stored } from '../../core/members/delivery.ts';
import type { MemberFault } from '../../core/members/members.ts';
import { VaultUnavailable } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import type { S3Bucket } from '../s3/bucket.ts';
import { statusOf } from '../s3/errors.ts';
import { at, atKey, base64Of, type MemberBucket, newObject } from './bucket.ts';
import { copyTo } from './copy.ts';
import { memberError, retry, textOf } from './errors.ts';
import { allowsTooMuch, emptied, notReached } from './faults.ts';
import { sendOnce } from './stream.ts';

/** The folder for canary objects. It is the only place where our role may attempt a delete. */
export const CANARIES = 'canary/';

/** A key just outside the prefix. Writing it succeeds only if the member's policy is too permissive. */
export const outsideOf = (prefix: string): string => `${prefix.replace(/\/$/, '')}.outside/canary.txt`;

/** The first successful check writes these canaries. If they disappear, the delivered files are gone too. */
const FIRST = ['first-1', 'first-2', 'first-3'].map((name) =>
  canary(`${name}.txt`, 'Left by the first check of Ledgerhold, and expected by every later one.\n'),
);

/** The object used to test copying. Every vault has it by the first delivery, and members may read it. */
const COPIED = 'format.json';

interface Checking {
  /** The vault's bucket, if deliveries let S3 copy from it. */
  readonly from: S3Bucket | undefined;
  /** Part of the canary's key. */
  readonly now: Date;
  /** An earlier check of this registration found no fault. */
  readonly wasSound: boolean;
  readonly signal: AbortSignal | undefined;
}

/**
 * Tests which operations the member's bucket allows and denies. Rejects with `MemberUnavailable`, with errors caused on
 * our side, or with the reason of `signal`.
 */
export async function checkBucket(to: MemberBucket, checking: Checking): Promise<readonly MemberFault[]> {
  const { wasSound } = checking;
  const claimed = faultsOfClaim(to);
  if (claimed.length > 0) return claimed;
  try {
    const faults = [...(await excessRights(to, checking)), ...(await copyFaults(to, checking))];
    if (!wasSound && faults.length > 0) return faults;
    return (await missesFirst(to, checking)) ? [emptied(to), ...faults] : faults;
  } catch (error) {
    if (error instanceof MemberRefused) return [error.fault];
    // If the bucket worked before, a DNS failure is temporary. For a new bucket the Region may be wrong, which
    // waiting does not fix.
    if (!wasSound && error instanceof MemberUnavailable && hasNoAddress(error.cause)) {
      return [notReached(to, textOf(error.cause))];
    }
    throw error;
  }
}

const hasNoAddress = (error: unknown): boolean => (error as { readonly code?: string }).code === 'ENOTFOUND';

/**
 * Tries to overwrite a canary, to delete it, and to write outside the prefix. Rejects with `MemberRefused` if the
 * canary cannot be written.
 */
async function excessRights(to: MemberBucket, { now, signal }: Checking): Promise<readonly MemberFault[]> {
  const left = canaryOf(now);
  await writeCanary(to, left, signal);
  const object = atKey(to, left.key);
  const again = { ...newObject(to, left.key), Body: left.bytes, ChecksumSHA256: base64Of(left) };
  const mustNot = (name: TooMuch, attempt: () => Promise<unknown>) => mustRefuse(to, name, attempt, signal);
  const faults = [
    await mustNot('OVERWRITABLE', () => overwrite(to, new PutObjectCommand(again))),
    await mustNot('DELETABLE', () => to.client.send(new DeleteObjectCommand(object))),
    await mustNot('WIDE_OPEN', () => beginOutside(to)),
  ];
  return faults.filter((fault) => fault !== undefined);
}

/** Deliveries copy chain files within S3, which uses other API calls than an upload. This tests those calls. */
async function copyFaults(
  to: MemberBucket,
  { from, now, signal = AbortSignal.any([]) }: Checking,
): Promise<MemberFault[]> {
  if (from === undefined) return [];
  const item = { ...canaryOf(now), key: `${CANARIES}${now.toISOString()}.copied.json` };
  try {
    await copyTo(to, from, COPIED, { item, signal });
    return [];
  } catch (error) {
    const meant = memberError(to, error);
    if (meant instanceof MemberRefused) return [meant.fault];
    // S3 denies us access to the vault's object. The member cannot fix that, so the delivery reports it instead.
    if (meant instanceof VaultUnavailable && statusOf(meant.cause) === 403) return [];
    throw meant;
  }
}

/**
 * Writes the first-check canaries, and returns true if one was missing although an earlier check wrote it. Stops at the
 * first missing canary, so that the next check still finds one missing if this check's result is lost.
 */
async function missesFirst(to: MemberBucket, { wasSound, signal }: Checking): Promise<boolean> {
  for (const each of FIRST) {
    const { outcome } = await writeCanary(to, each, signal);
    if (wasSound && outcome === 'written') return true;
  }
  return false;
}

/** Rejects with the same errors as `Destination.put`. */
export function writeCanary(to: MemberBucket, item: Canary, signal = AbortSignal.any([])): Promise<Stored> {
  const body = async function* () {
    yield item.bytes;
  };
  return sendOnce(to, { item, signal }, body).catch((error: unknown) => {
    throw memberError(to, error);
  });
}

/** Starting a multipart upload requires write permission but creates no object. */
async function beginOutside(to: MemberBucket): Promise<void> {
  const outside = { ...newObject(to, 'x'), Key: outsideOf(to.prefix) };
  const { UploadId } = await to.client.send(new CreateMultipartUploadCommand(outside));
  const upload = { ...at(to), Key: outside.Key, UploadId };
  await to.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
}

/** Policies on non-AWS servers cannot deny overwriting. There it is enough that versioning keeps the old object. */
async function overwrite(to: MemberBucket, again: PutObjectCommand): Promise<void> {
  const { VersionId } = await to.client.send(again);
  if (to.otherServer === true && VersionId !== undefined && VersionId !== 'null') throw new KeptBeneath();
}

class KeptBeneath extends Error {
  override readonly name = 'KeptBeneath';
}

type TooMuch = Parameters<typeof allowsTooMuch>[1];

/** Returns a fault unless the attempt fails with 403. Any other error does not show that the policy denies it. */
async function mustRefuse(
  to: MemberBucket,
  name: TooMuch,
  attempt: () => Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<MemberFault | undefined> {
  try {
    await retry(to, signal, attempt);
    return allowsTooMuch(to, name, '');
  } catch (error) {
    if (error instanceof KeptBeneath) return undefined;
    const meant = memberError(to, error);
    if (!(meant instanceof MemberRefused)) throw meant;
    return statusOf(error) === 403 ? undefined : allowsTooMuch(to, name, textOf(error));
  }
}

export type Canary = Deliverable & { readonly bytes: Uint8Array };

/** The canary's key is the timestamp, and its content explains what the file is for. */
export const canaryOf = (now: Date): Canary =>
  canary(
    `${now.toISOString()}.txt`,
    `Written once by Ledgerhold at ${now.toISOString()}, to see that it can be and stays.\n`,
  );

function canary(name: string, words: string): Canary {
  const bytes = Buffer.from(words);
  return { key: CANARIES + name, size: bytes.length, sha256: sha256(bytes), kind: 'document', bytes };
}
