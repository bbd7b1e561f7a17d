import { setTimeout } from 'node:timers/promises';
import type { Deliverable, Destination } from '#core/members/delivery.ts';
import type { Clock } from '#core/ports.ts';
import { createS3BucketContext } from '../s3/bucket.ts';
import { assertValidBucketSettings, type MemberBucket, type RetryPacing, type S3DestinationOptions } from './bucket.ts';
import { probeMemberBucketForFaults } from './check.ts';
import { copySealedObject } from './copy.ts';
import { translateMemberS3Error } from './errors.ts';
import { probeReadBack, readMemberObjectSize, streamMemberObjectIfReadable } from './read.ts';
import { type Body, MAX_SINGLE_PUT_BYTES, uploadIfAbsent } from './stream.ts';

export type { RetryPacing, S3DestinationOptions } from './bucket.ts';

const DEFAULT_PACING: RetryPacing = {
  wait: (milliseconds, signal) =>
    // An abort ends the wait early without an error, because the retry loop checks the signal itself.
    setTimeout(milliseconds, undefined, signal === undefined ? {} : { signal }).catch(() => {}),
  random: Math.random,
};

/**
 * A destination for a member's bucket. We may add objects, and read them only if the member allows it; we never list or
 * delete. Every write is conditional on the key being free. If the key exists, we cannot tell who wrote it, and report
 * `there`. The exception: if the response to completing a multipart upload was lost and the upload no longer exists, we
 * wrote the object, and report `written`.
 */
export function createS3Destination(options: S3DestinationOptions, clock: Clock): Destination {
  const { source, prober = options.client, reader = options.client, wasSound = false, ...rest } = options;
  const { bucket, prefix, pace = DEFAULT_PACING, partsFrom = MAX_SINGLE_PUT_BYTES } = rest;
  const target: MemberBucket = { ...rest, pace, partsFrom, url: `s3://${bucket}/${prefix}` };
  const readable = { ...target, client: reader };
  const vaultBucket = source === undefined ? undefined : createS3BucketContext(source);
  return {
    url: target.url,
    put: async (item, body, signal) => {
      signal.throwIfAborted();
      assertValidBucketSettings(target);
      try {
        // In-memory bytes are uploaded with their digest, which a server-side copy would not check. An empty object
        // has no parts to copy.
        if (vaultBucket === undefined || item.bytes !== undefined || item.size === 0)
          return await uploadIfAbsent(target, { item, signal }, wrapBodyErrors(item, body));
        return await copySealedObject(target, vaultBucket, { item, signal });
      } catch (error) {
        if (error instanceof BodyStreamError) throw error.cause;
        throw error === signal.reason ? error : translateMemberS3Error(target, error);
      }
    },
    check: (signal) =>
      probeMemberBucketForFaults(
        { ...target, client: prober },
        { from: vaultBucket, now: clock.now(), wasSound, signal },
      ),
    read: (key, signal) => streamMemberObjectIfReadable(readable, key, signal),
    readSize: (key, signal) => readMemberObjectSize(readable, key, signal),
    mayRead: (signal) => probeReadBack(readable, clock.now(), signal),
  };
}

/** Wraps an error thrown by the body stream, so that it is not mistaken for an S3 error. */
class BodyStreamError extends Error {
  override readonly name = 'BodyStreamError';
}

const wrapBodyErrors = ({ bytes }: Deliverable, body: Body): Body =>
  async function* () {
    try {
      if (bytes === undefined) yield* body();
      else yield bytes;
    } catch (cause) {
      throw new BodyStreamError('the body has ended', { cause });
    }
  };
