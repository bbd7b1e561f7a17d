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

/** The folder of the canaries. Only here our role may try to delete. */
export const CANARIES = 'canary/';

/** A key beside the prefix. We can write it only if the member's policy allows too much. */
export const outsideOf = (prefix: string): string => `${prefix.replace(/\/$/, '')}.outside/canary.txt`;

/** The first check without faults writes these. If they are gone, the delivered files are gone too. */
const FIRST = ['first-1', 'first-2', 'first-3'].map((name) =>
  canary(`${name}.txt`, 'Left by the first check of Ledgerhold, and expected by every later one.\n'),
);

/** An object that every vault has once anything was delivered, and that members may have. */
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
 * Tries what the bucket allows and refuses. Rejects with `MemberUnavailable`, with errors of our own side, and with the
 * reason of `signal`.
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
    // A bucket that worked before is only unreachable now. For a new one the Region may be wrong, and waiting does not
    // mend that.
    if (!wasSound && error instanceof MemberUnavailable && hasNoAddress(error.cause)) {
      return [notReached(to, textOf(error.cause))];
    }
    throw error;
  }
}

/** DNS knows no such host. */
const hasNoAddress = (error: unknown): boolean => (error as { readonly code?: string }).code === 'ENOTFOUND';

/**
 * Tries to overwrite and delete a canary, and to write beside the prefix. Rejects with `MemberRefused` if it cannot
 * write the canary.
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

/** Chain files are copied and not sent, with other calls to S3. So this makes the calls of a delivery. */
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
    // S3 does not let us see the vault's object. The delivery reports that, because the member cannot mend it.
    if (meant instanceof VaultUnavailable && statusOf(meant.cause) === 403) return [];
    throw meant;
  }
}

/**
 * Writes the first canaries. True if one was missing although an earlier check wrote it. It stops at the first missing
 * one, so that the next check still finds one missing if the result of this check is lost.
 */
async function missesFirst(to: MemberBucket, { wasSound, signal }: Checking): Promise<boolean> {
  for (const each of FIRST) {
    const { outcome } = await writeCanary(to, each, signal);
    if (wasSound && outcome === 'written') return true;
  }
  return false;
}

/** Rejects like `put` of a destination. */
export function writeCanary(to: MemberBucket, item: Canary, signal = AbortSignal.any([])): Promise<Stored> {
  const body = async function* () {
    yield item.bytes;
  };
  return sendOnce(to, { item, signal }, body).catch((error: unknown) => {
    throw memberError(to, error);
  });
}

/** Beginning an upload needs the right to write, and makes no object. */
async function beginOutside(to: MemberBucket): Promise<void> {
  const outside = { ...newObject(to, 'x'), Key: outsideOf(to.prefix) };
  const { UploadId } = await to.client.send(new CreateMultipartUploadCommand(outside));
  const upload = { ...at(to), Key: outside.Key, UploadId };
  await to.client.send(new AbortMultipartUploadCommand(upload)).catch(() => {});
}

/** The policies of other servers cannot forbid overwriting. There, versions keep the old object, which is as good. */
async function overwrite(to: MemberBucket, again: PutObjectCommand): Promise<void> {
  const { VersionId } = await to.client.send(again);
  if (to.otherServer === true && VersionId !== undefined && VersionId !== 'null') throw new KeptBeneath();
}

class KeptBeneath extends Error {
  override readonly name = 'KeptBeneath';
}

type TooMuch = Parameters<typeof allowsTooMuch>[1];

/** Only a 403 is a refusal. Any other answer proves nothing. */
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

/** A canary with the time in its key, and a text that explains it. */
export const canaryOf = (now: Date): Canary =>
  canary(
    `${now.toISOString()}.txt`,
    `Written once by Ledgerhold at ${now.toISOString()}, to see that it can be and stays.\n`,
  );

function canary(name: string, words: string): Canary {
  const bytes = Buffer.from(words);
  return { key: CANARIES + name, size: bytes.length, sha256: sha256(bytes), kind: 'document', bytes };
}
