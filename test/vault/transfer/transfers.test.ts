import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { getUploadPartSize } from '#aws/s3/part-sizes.ts';
import { findTestPartSize } from '#core/storage/test-part.ts';
import type { ByteRange } from '#core/vault.ts';
import { readAllBytes, toByteStream } from '#io/streams/chunks.ts';
import { createTransferMemory, type TransferMemory } from '#vault/transfer/memory.ts';
import { createRangeFallback } from '#vault/transfer/range-fallback.ts';
import type { RangeRequest, RangeSource } from '#vault/transfer/range-source.ts';
import { readInRanges } from '#vault/transfer/read-ranges.ts';
import { uploadParts } from '#vault/transfer/upload-parts.ts';

const RANGE = 100;
const CHUNK = 11;
const PART = 4 * RANGE;
const LIMIT = 6 * PART;

type Fault = 'cut' | 'short' | 'whole' | 'no headers' | 'shifted' | 'other version' | 'throttled' | undefined;

/** An object whose store answers request `index` with a fault, while `open` others are running. */
function serveObject(size: number, getFault: (index: number, open: number) => Fault = () => undefined) {
  const bytes = randomBytes(size);
  const seen = { requests: [] as RangeRequest[], sent: 0, open: 0, mostOpen: 0 };

  async function* send(body: Buffer, fault: Fault): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < body.length; at += CHUNK) {
      await nextTurn();
      if (at > 0 && fault === 'cut') throw new Error('connection reset');
      if (at > 0 && fault === 'short') break;

      seen.sent += Math.min(CHUNK, body.length - at);
      yield body.subarray(at, at + CHUNK);
    }
    seen.open -= 1;
  }

  const open: RangeSource['open'] = async (request) => {
    const fault = getFault(seen.requests.push(request) - 1, seen.open);
    if (fault === 'throttled') throw new Error('slow down');
    if (request.from >= size) return 'past-end';

    seen.open += 1;
    seen.mostOpen = Math.max(seen.mostOpen, seen.open);
    request.signal.addEventListener('abort', () => void (seen.open -= 1));
    const version = fault === 'other version' ? 'second' : 'first';
    if (fault === 'whole') return { status: 200, contentLength: size, version, body: send(bytes, fault) };

    const from = request.from + (fault === 'shifted' ? 1 : 0);
    const body = bytes.subarray(from, request.to);
    const contentRange = fault === 'no headers' ? undefined : `bytes ${from}-${from + body.length - 1}/${size}`;
    return { status: 206, contentRange, version, body: send(body, fault) };
  };

  const read = (range?: ByteRange, memory = createTransferMemory(() => Infinity), reuseBuffer = false) =>
    readInRanges({ url: 's3://backups/', key: 'dump', open }, range, { rangeBytes: RANGE, memory, reuseBuffer });
  return { bytes, seen, read, source: { url: 's3://backups/', key: 'dump', open } };
}

describe('a download', () => {
  test('a large object arrives in order, in overlapping ranges of one version, and each byte once', async () => {
    const { bytes, seen, read } = serveObject(50 * RANGE + 1);

    expect(Buffer.concat(await Array.fromAsync(read()))).toEqual(bytes);
    expect(seen).toMatchObject({ sent: bytes.length, mostOpen: 17, open: 0 });
    expect(new Set(seen.requests.slice(1).map(({ version }) => version))).toEqual(new Set(['first']));
  });

  test.each([0, 1, 2 * RANGE])('a small object of %i bytes takes one request', async (size) => {
    const { bytes, seen, read } = serveObject(size);

    expect(await readAllBytes(read())).toEqual(bytes);
    expect(seen.requests).toHaveLength(1);
  });

  test('any range is right, with any memory, whichever responses break or ignore their range', async () => {
    const anyFault = fc.constantFrom<Fault>(undefined, undefined, undefined, 'cut', 'short', 'whole', 'no headers');
    const offset = fc.nat(20 * RANGE);
    const law = async (size: number, start: number, length: number, limit: number, faults: Fault[]) => {
      const { bytes, read } = serveObject(size, (index) => faults[index]);
      const memory = createTransferMemory(() => limit);
      const received = await readAllBytes(read({ start, end: start + length }, memory, true));
      expect(received.equals(bytes.subarray(start, start + length + 1))).toBe(true);
    };

    await fc.assert(fc.property(offset, fc.nat(3 * RANGE), offset, offset, fc.array(anyFault), law));
  });

  test('only the rest of a broken range is read again', async () => {
    const { bytes, seen, read } = serveObject(10 * RANGE, (index) => (index === 3 ? 'cut' : undefined));

    expect(await readAllBytes(read())).toEqual(bytes);
    expect(seen.sent).toBe(bytes.length);
    expect(seen.requests.at(-1)).toMatchObject({ from: 4 * RANGE + CHUNK, to: 5 * RANGE });
  });

  test('a store that ignores ranges sends the object once', async () => {
    const { bytes, seen, read } = serveObject(10 * RANGE, () => 'whole');

    expect(await readAllBytes(read())).toEqual(bytes);
    expect(seen.requests).toHaveLength(1);
  });

  test('a cache that answers each range with the first one is read on one connection', async () => {
    const { bytes, source } = serveObject(10 * RANGE);
    const open: RangeSource['open'] = (request) =>
      source.open(request.to === Infinity ? request : { ...request, from: 0, to: 2 * RANGE });

    expect(await readAllBytes(readInRanges({ ...source, open }, undefined, { rangeBytes: RANGE }))).toEqual(bytes);
  });

  test('a store is asked for ranges again ten minutes after it has refused one', () => {
    let now = 0;
    const fallback = createRangeFallback(() => now);

    fallback.remember('whole object');
    expect(fallback.getForm()).toBe('whole object');
    now += 10 * 60_000;
    expect(fallback.getForm()).toBe('range of a version');
  });

  test('when the credentials are about to expire, one request asks for all the rest', async () => {
    const { bytes, seen, source } = serveObject(100 * RANGE);
    const mayCredentialsExpire = (): boolean => seen.requests.length > 20;
    const stream = readInRanges({ ...source, mayCredentialsExpire }, undefined, { rangeBytes: RANGE });

    expect(await readAllBytes(stream)).toEqual(bytes);
    expect(seen.sent).toBe(bytes.length);
    expect(seen.requests.slice(21)).toMatchObject([{ to: bytes.length }]);
  });

  test.each([
    [RANGE - 1, 1],
    [3 * RANGE, 4],
  ])('with at most %i bytes ahead, %i requests run at once', async (maxBytesAhead, mostOpen) => {
    const { bytes, seen, source } = serveObject(20 * RANGE);

    expect(await readAllBytes(readInRanges(source, undefined, { rangeBytes: RANGE, maxBytesAhead }))).toEqual(bytes);
    expect(seen.mostOpen).toBe(mostOpen);
  });

  test.each([1, 3])('a store that allows %i requests at once delivers the object', async (allowed) => {
    const { bytes, seen, read } = serveObject(60 * RANGE, (_, open) => (open >= allowed ? 'throttled' : undefined));

    expect(await readAllBytes(read())).toEqual(bytes);
    expect(seen.sent).toBe(bytes.length);
  });

  test.each<[Fault, string]>([
    ['other version', 's3://backups/dump was replaced while it was being read'],
    ['shifted', 'requested from byte 400, but the server sent it from byte 401'],
    ['throttled', 'slow down'],
  ])('a lasting fault (%s) ends the read before any wrong byte', async (fault, message) => {
    const { bytes, seen, read } = serveObject(10 * RANGE, (index) => (index >= 3 ? fault : undefined));
    const chunks: Uint8Array[] = [];

    await expect(Array.fromAsync(read(), (chunk) => chunks.push(chunk))).rejects.toThrow(message);
    expect(Buffer.concat(chunks)).toEqual(bytes.subarray(0, 4 * RANGE));
    expect(seen.open).toBe(0);
  });

  test.each([
    [1, 1],
    [5, 13],
  ])('a reader that stops after %i chunks ends its %i requests, and frees the memory', async (chunks, requests) => {
    const { seen, read } = serveObject(50 * RANGE);
    const memory = createTransferMemory(() => LIMIT);
    const stream = read(undefined, memory);

    for (let count = 0; count < chunks; count += 1) await stream.next();
    await stream.return(undefined);

    expect(seen.requests.map(({ signal }) => signal.aborted)).toEqual(Array(requests).fill(true));
    expect(memory.openAccount('upload').hasRoomFor(LIMIT)).toBe(true);
  });
});

test.each([
  [0, 16],
  [16e9, 16],
  [20e9, 32],
  [200e9, 192],
  [5e12, 192],
])('for a file of %d bytes, `doctor` tests a part of %i MiB', (fileBytes, mebibytes) => {
  expect(findTestPartSize(getUploadPartSize, fileBytes)).toBe(mebibytes * 2 ** 20);
});

describe('the shared memory', () => {
  /** A slow store, which reads each part only when it answers. */
  function createSink(memory: TransferMemory) {
    const seen = { open: 0, mostOpen: 0, stored: 0 };

    async function storePart(part: Buffer): Promise<Buffer> {
      seen.open += 1;
      seen.mostOpen = Math.max(seen.mostOpen, seen.open);
      for (let turn = 0; turn < 100; turn += 1) await nextTurn();
      seen.open -= 1;
      seen.stored += part.length;
      return Buffer.from(part);
    }

    async function upload(body: AsyncIterable<Uint8Array>, partSize = PART): Promise<Buffer> {
      const parts: Promise<Buffer>[] = [];
      const sendPart = (part: Buffer) => (parts[parts.length] = storePart(part));
      await uploadParts(body, { partSize: () => partSize, sendPart, signal: AbortSignal.any([]), memory });
      return Buffer.concat(await Promise.all(parts));
    }

    return { seen, upload };
  }

  test.each([
    [1, PART, 6],
    [3, PART, 6],
    [1, 3 * PART, 2],
    [1, 7 * PART, 1],
  ])('%i uploads with parts of %i bytes send %i at once', async (uploads, partSize, mostOpen) => {
    const { seen, upload } = createSink(createTransferMemory(() => LIMIT));
    const bodies = Array.from({ length: uploads }, () => randomBytes(15 * PART + 1));

    expect(await Promise.all(bodies.map((body) => upload(toByteStream(body), partSize)))).toEqual(bodies);
    expect(seen.mostOpen).toBe(mostOpen);
  });

  test.each([0, LIMIT])('downloads that feed uploads finish within %i bytes and a part each', async (limit) => {
    const memory = createTransferMemory(() => limit);
    const sink = createSink(memory);
    let mostHeld = 0;
    const noteHeldBytes = (): Fault => {
      mostHeld = Math.max(mostHeld, objects.reduce((sum, { seen }) => sum + seen.sent, 0) - sink.seen.stored);
      return undefined;
    };
    const objects = Array.from({ length: 3 }, () => serveObject(10 * PART, noteHeldBytes));

    const copies = await Promise.all(objects.map(({ read }) => sink.upload(read(undefined, memory, true))));

    expect(copies).toEqual(objects.map(({ bytes }) => bytes));
    expect(mostHeld).toBeLessThanOrEqual(limit + objects.length * (PART + CHUNK));
  });

  test('both sides of a copy use several connections', async () => {
    const memory = createTransferMemory(() => LIMIT);
    const sink = createSink(memory);
    const { seen, read } = serveObject(20 * PART);

    await sink.upload(read(undefined, memory));

    expect([seen.mostOpen, sink.seen.mostOpen].every((streams) => streams >= 3)).toBe(true);
  });
});
