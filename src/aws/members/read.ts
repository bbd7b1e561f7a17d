import { GetObjectCommand } from '@aws-sdk/client-s3';
import { MemberRefused, MemberUnavailable } from '../../core/members/delivery.ts';
import { sha256 } from '../../io/digest.ts';
import { isCalled, statusOf } from '../s3/errors.ts';
import { atKey, type MemberBucket } from './bucket.ts';
import { canaryOf, writeCanary } from './check.ts';
import { memberError, retry, textOf } from './errors.ts';

/**
 * The bytes of an object. Undefined for 404 and for 403, which S3 answers for a missing object if we may not list. Does
 * not resume a broken stream: the caller begins again, because it hashes the bytes.
 */
export async function readBack(
  to: MemberBucket,
  key: string,
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array> | undefined> {
  try {
    const get = () => to.client.send(new GetObjectCommand(atKey(to, key)), { abortSignal: signal });
    const { Body } = await retry(to, signal, get);
    // In Node the SDK's body is a stream of buffers; its type also covers browsers.
    return unbroken(to, Body as unknown as AsyncIterable<Uint8Array>, signal);
  } catch (error) {
    signal.throwIfAborted();
    const meant = memberError(to, error);
    const unseen = meant instanceof MemberRefused && [403, 404].includes(statusOf(error) ?? 0);
    if (unseen && !isCalled(error, 'NoSuchBucket')) return undefined;
    throw meant;
  }
}

/** Whether we can read a canary back as it was written. */
export async function canReadBack(to: MemberBucket, now: Date, signal: AbortSignal): Promise<boolean> {
  const canary = canaryOf(now);
  await writeCanary(to, canary, signal);
  const chunks = await readBack(to, canary.key, signal);
  if (chunks === undefined) return false;
  return sha256(Buffer.concat(await Array.fromAsync(chunks))) === canary.sha256;
}

async function* unbroken(to: MemberBucket, body: AsyncIterable<Uint8Array>, signal: AbortSignal) {
  try {
    for await (const chunk of body) {
      signal.throwIfAborted();
      yield chunk;
    }
  } catch (error) {
    signal.throwIfAborted();
    const said = textOf(error);
    throw new MemberUnavailable(`the connection to ${to.url} broke: ${said}`, 'Wait: it is read again automatically.', {
      cause: error,
    });
  }
}
