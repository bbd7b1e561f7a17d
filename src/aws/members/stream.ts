import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { CreateMultipartUploadCommand, PutObjectCommand, UploadPartCommand } from '@aws-sdk/client-s3';
import { type Deliverable, notAsSealed, type Stored } from '../../core/members/delivery.ts';
import { statusOf } from '../s3/errors.ts';
import { type Part, sendParts } from '../s3/multipart.ts';
import { base64Of, type MemberBucket, newObject, type Putting, written } from './bucket.ts';
import { retry } from './errors.ts';
import { completeUpload, uploading } from './upload.ts';

export type Body = () => AsyncIterable<Uint8Array>;

const MEBIBYTE = 1024 * 1024;
/** S3 takes 5 GiB in one request, but a broken connection costs all that was sent. */
export const SENT_IN_ONE = 1024 * MEBIBYTE;
const PART = 16 * MEBIBYTE;
const MOST_PARTS = 10_000;

/**
 * Writes an object once. `there` if the key is taken: also by ourselves, if the answer to a single request was lost.
 * Only the end of an upload in parts tells that apart. Rejects with S3's errors or the body's.
 */
export async function sendOnce(to: MemberBucket, putting: Putting, body: Body): Promise<Stored> {
  if (putting.item.asClaim === true || putting.item.size > to.partsFrom) return sendInParts(to, putting, body);
  try {
    return await retry(to, putting.signal, (round) => sendWhole(to, putting, body, round));
  } catch (error) {
    if (statusOf(error) === 412) return { outcome: 'there' };
    throw error;
  }
}

/**
 * Sends the body in one request without keeping it in memory. The signature and the checksum have the sealed digest, so
 * S3 refuses any other body, and a body that ends early. We also hash the body ourselves for servers that may not check
 * it, and on retries, to learn whether the connection or the body is wrong.
 */
async function sendWhole(to: MemberBucket, { item, signal }: Putting, body: Body, round: number): Promise<Stored> {
  const broken = new AbortController();
  let given = false;
  async function* sealed(): AsyncGenerator<Uint8Array> {
    try {
      yield* asSealed(item, body(), round > 1 || to.otherServer === true);
      given = true;
    } catch (error) {
      broken.abort(error);
      throw error;
    }
  }
  // After the last byte only S3's answer tells the result, so it is awaited.
  const stop = () => given || broken.abort(signal.reason);
  signal.addEventListener('abort', stop, { once: true });
  const stream = Readable.from(sealed());
  // `broken` has the error.
  stream.on('error', () => {});
  try {
    const object = { ...newObject(to, item.key), ChecksumSHA256: base64Of(item), IfNoneMatch: '*' };
    const command = signedFor(new PutObjectCommand({ ...object, Body: stream, ContentLength: item.size }), item);
    return written(to, await to.client.send(command, { abortSignal: broken.signal }), item);
  } catch (error) {
    throw broken.signal.aborted ? broken.signal.reason : error;
  } finally {
    signal.removeEventListener('abort', stop);
    stream.destroy();
  }
}

/** S3 checks the body against this digest before it makes the object. */
function signedFor(command: PutObjectCommand, { sha256 }: Deliverable): PutObjectCommand {
  command.middlewareStack.add(
    (next) => (args) => {
      (args.request as { headers: Record<string, string> }).headers['x-amz-content-sha256'] = sha256;
      return next(args);
    },
    { step: 'build', name: 'sealedDigest' },
  );
  return command;
}

/** Yields the body, and throws if it has another size or digest than the sealed one. */
async function* asSealed(
  item: Deliverable,
  body: AsyncIterable<Uint8Array>,
  hashed: boolean,
): AsyncGenerator<Uint8Array> {
  const hash = hashed ? createHash('sha256') : undefined;
  let size = 0;
  let held: Uint8Array | undefined;
  for await (const chunk of body) {
    size += chunk.length;
    if (size > item.size) throw notAsSealed(item);
    hash?.update(chunk);
    // Without the last chunk there is no object, so it is sent only after the check.
    if (held !== undefined) yield held;
    held = chunk;
  }
  if (size !== item.size || (hash !== undefined && hash.digest('hex') !== item.sha256)) throw notAsSealed(item);
  if (held !== undefined) yield held;
}

/**
 * Hashes the body while it is sent, and makes an object of it only if the digest is right. S3 cannot compute a SHA-256
 * over all parts, so it checks their CRC-32.
 */
async function sendInParts(to: MemberBucket, { item, signal }: Putting, body: Body): Promise<Stored> {
  const length = Math.min(item.size, Math.max(PART, Math.ceil(item.size / MOST_PARTS)));
  const begin = new CreateMultipartUploadCommand({ ...newObject(to, item.key), ChecksumAlgorithm: 'CRC32', ...WHOLE });
  return uploading(to, begin, signal, async (upload) => {
    const send = (part: Part, ending: AbortSignal) => {
      const request = new UploadPartCommand({ ...upload.at, ...part });
      return retry(to, ending, () => to.client.send(request, { abortSignal: ending }));
    };
    const { Parts, ChecksumCRC32 } = await sendParts(asSealed(item, body(), true), () => length, signal, send);
    // A claim is one part, which was compared when it was sent. Some servers refuse the sum of the whole for it.
    return completeUpload(to, upload, Parts, item.asClaim === true ? WHOLE : { ChecksumCRC32, ...WHOLE });
  });
}

const WHOLE = { ChecksumType: 'FULL_OBJECT' } as const;
