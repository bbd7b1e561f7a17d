import { setTimeout } from 'node:timers/promises';
import type { Deliverable, Destination, Stored } from '../../core/members/delivery.ts';
import type { Clock } from '../../core/ports.ts';
import { type S3Bucket, s3Bucket } from '../s3/bucket.ts';
import { checkClaim, type MemberBucket, type Pace, type S3DestinationOptions } from './bucket.ts';
import { checkBucket } from './check.ts';
import { copyOnce } from './copy.ts';
import { memberError } from './errors.ts';
import { canReadBack, readBack } from './read.ts';
import { type Body, SENT_IN_ONE, sendOnce } from './stream.ts';

export type { Pace, S3DestinationOptions } from './bucket.ts';

const PACE: Pace = {
  wait: (milliseconds, signal) =>
    // The caller checks the signal next.
    setTimeout(milliseconds, undefined, signal === undefined ? {} : { signal }).catch(() => {}),
  random: Math.random,
};

/**
 * A destination for a member's bucket. We may add objects, and read them only if the member allows it; we never list or
 * delete. Every write is conditional on the key being free. If the key exists, we cannot tell who wrote it, and report
 * `there`. The exception: if the response to completing a multipart upload was lost and the upload no longer exists, we
 * wrote the object, and report `written`.
 */
export function s3Destination(options: S3DestinationOptions, clock: Clock): Destination {
  const { source, prober = options.client, reader = options.client, wasSound = false, ...rest } = options;
  const { bucket, prefix, pace = PACE, partsFrom = SENT_IN_ONE } = rest;
  const to: MemberBucket = { ...rest, pace, partsFrom, url: `s3://${bucket}/${prefix}` };
  const from = source === undefined ? undefined : s3Bucket(source);
  return {
    url: to.url,
    put: (item, body, signal) => put(to, from, { item, body, signal }),
    check: (signal) => checkBucket({ ...to, client: prober }, { from, now: clock.now(), wasSound, signal }),
    read: (key, signal) => readBack({ ...to, client: reader }, key, signal),
    mayRead: (signal) => canReadBack({ ...to, client: reader }, clock.now(), signal),
  };
}

interface Asked {
  readonly item: Deliverable;
  readonly body: Body;
  readonly signal: AbortSignal;
}

async function put(to: MemberBucket, from: S3Bucket | undefined, asked: Asked): Promise<Stored> {
  const { item, body, signal } = asked;
  signal.throwIfAborted();
  checkClaim(to);
  try {
    // In-memory bytes are uploaded with their digest, which a server-side copy would not check. An empty object has no
    // parts to copy.
    if (from === undefined || item.bytes !== undefined || item.size === 0)
      return await sendOnce(to, asked, ownBody(item, body));
    return await copyOnce(to, from, asked);
  } catch (error) {
    if (error instanceof OfBody) throw error.cause;
    throw error === signal.reason ? error : memberError(to, error);
  }
}

/** Wraps an error thrown by the body stream, so that it is not mistaken for an S3 error. */
class OfBody extends Error {
  override readonly name = 'OfBody';
}

const ownBody = ({ bytes }: Deliverable, body: Body): Body =>
  async function* () {
    try {
      if (bytes === undefined) yield* body();
      else yield bytes;
    } catch (cause) {
      throw new OfBody('the body has ended', { cause });
    }
  };
