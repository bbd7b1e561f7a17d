import { CompressionDamaged, WindowTooLarge } from '../file-errors.ts';
import type { ByteReader } from './byte-reader.ts';

/**
 * Finds the frames of a zstd stream (RFC 8878) without decompressing them. Node's decompressor silently stops after the
 * first frame, and also if a frame is incomplete; `zstd` itself does not.
 */
interface ZstdFrames {
  /** Goes to the next frame with data. False at the end of the stream. Read each frame to its end first. */
  next(): Promise<boolean>;
  frame(): AsyncGenerator<Uint8Array>;
}

/** Largest window. Each open file needs one, so this limits memory. `zstd -19` needs 8 MiB. */
const MOST_WINDOW_BYTES = 16 * 1024 * 1024;

const MAGIC = 0xfd2fb528;
const isSkippable = (magic: number): boolean => magic >>> 4 === 0x184d2a5;

export function zstdFrames(input: ByteReader): ZstdFrames {
  /** Where the frame must end, if its length stands before it. */
  let expectedEnd: number | undefined;

  /** Only the first frame may be empty, and only if it is the last one too. */
  let wasEmpty = false;

  async function next(): Promise<boolean> {
    if (expectedEnd !== undefined && expectedEnd !== input.offset()) {
      throw new CompressionDamaged(
        `byte ${input.offset()}: a zstd frame does not have the length that stands before it`,
      );
    }
    expectedEnd = undefined;
    if (!(await input.any())) return false;
    if (wasEmpty) throw new CompressionDamaged(`byte ${input.offset()}: an empty zstd frame stands before it`);
    if (isSkippable((await input.peek(4, 'a frame')).readUInt32LE())) {
      expectedEnd = await lengthBefore(input);
      if (!(await input.any())) throw hidden(input, 'nothing follows a zstd frame that programs skip');
    }
    if ((await input.peek(4, 'a frame')).readUInt32LE() === MAGIC) return true;
    throw new CompressionDamaged(`byte ${input.offset()}: no zstd frame starts here`);
  }

  async function* frame(): AsyncGenerator<Uint8Array> {
    const { length, checksum } = await frameHead(input);
    const start = input.offset();
    yield* input.take(length, 'a block');
    for (let last = false; !last; ) {
      const block = (await input.peek(3, 'a block')).readUIntLE(0, 3);
      wasEmpty ||= block === EMPTY_LAST && input.offset() === start + length;
      if (wasEmpty && start > 0) throw new CompressionDamaged(`byte ${start}: an empty zstd frame`);
      const [type, size] = [(block >> 1) & 3, block >> 3];
      last = (block & 1) === 1;
      if (type === 3) throw new CompressionDamaged(`byte ${input.offset()}: a zstd block of an unknown type`);
      yield* input.take(3 + (type === 1 ? 1 : size), 'a block');
    }
    if (checksum) yield* input.take(4, 'a block');
  }

  return { next, frame };
}

/** The last block of a frame, without data. */
const EMPTY_LAST = 1;

/**
 * `pzstd` writes the length of each frame before it, as a frame to be skipped. Any other such frame could hide bytes.
 * Returns the end of the frame that follows.
 */
async function lengthBefore(input: ByteReader): Promise<number> {
  const head = await input.peek(12, 'a frame');
  if (head.readUInt32LE(4) !== 4) {
    throw hidden(input, `a zstd frame has ${head.readUInt32LE(4)} bytes that programs skip`);
  }
  const length = head.readUInt32LE(8);
  for await (const _ of input.take(12, 'a block')) continue;
  return input.offset() + length;
}

const hidden = (input: ByteReader, what: string): Error =>
  new CompressionDamaged(`byte ${input.offset()}: ${what}; unpack the file with \`zstd -d\` and give the result`);

/** Length of a frame's head, and whether a checksum follows its blocks. */
async function frameHead(input: ByteReader): Promise<{ length: number; checksum: boolean }> {
  const descriptor = (await input.peek(5, 'a frame')).readUInt8(4);
  // Decompressors ignore one of these bits, so that a change would not be found.
  if ((descriptor & 0x18) !== 0)
    throw new CompressionDamaged(`byte ${input.offset() + 4}: an unused bit of zstd is set`);
  const single = (descriptor & 0x20) !== 0;
  const dictionary = [0, 1, 2, 4][descriptor & 3] ?? 0;
  const size = [single ? 1 : 0, 2, 4, 8][descriptor >> 6] ?? 0;
  const length = 5 + (single ? 0 : 1) + dictionary + size;
  const head = await input.peek(length, 'a frame');
  if (!single) {
    const window = windowOf(head.readUInt8(5));
    if (window > MOST_WINDOW_BYTES) throw new WindowTooLarge(window, MOST_WINDOW_BYTES);
  } else {
    const content = contentOf(head.subarray(length - size));
    if (content > MOST_WINDOW_BYTES) throw new WindowTooLarge(content, MOST_WINDOW_BYTES);
  }
  return { length, checksum: (descriptor & 4) !== 0 };
}

function windowOf(descriptor: number): number {
  const base = 2 ** (10 + (descriptor >> 3));
  return base + (base / 8) * (descriptor & 7);
}

/** A frame with a single segment uses its content as the window. */
const contentOf = (field: Buffer): number =>
  field.length === 8
    ? Number(field.readBigUInt64LE())
    : field.readUIntLE(0, field.length) + (field.length === 2 ? 256 : 0);
