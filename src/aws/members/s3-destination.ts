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
 * A member's bucket. We may add objects, and read only if the member allows it; we never list or delete. So if a key is
 * taken, we know only that (`there`). One exception: if the answer to the end of an upload in parts was lost, and the
 * upload is gone, then we wrote the object (`written`). Every write has the condition that the key is free.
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
    // Bytes in memory are sent with their digest, which a copy within S3 does not check. An empty object has no parts.
    if (from === undefined || item.bytes !== undefined || item.size === 0)
      return await sendOnce(to, asked, ownBody(item, body));
    return await copyOnce(to, from, asked);
  } catch (error) {
    if (error instanceof OfBody) throw error.cause;
    throw error === signal.reason ? error : memberError(to, error);
  }
}

/** Marks an error of the body, so that it is not taken for S3's. */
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
