import { CompressionDamaged, WindowTooLarge } from '../system/file-errors.ts';
import type { ByteReader } from './byte-reader.ts';

/**
 * Finds the frames of a zstd stream (RFC 8878) without decompressing them. Node's decompressor silently stops after the
 * first frame, and also if a frame is incomplete; `zstd` itself does not.
 */
interface ZstdFrameReader {
  /** Goes to the next frame with data. False at the end of the stream. Read each frame to its end first. */
  seekNextFrame(): Promise<boolean>;
  readFrame(): AsyncGenerator<Uint8Array>;
}

/** Largest window. Each open file needs one, so this limits memory. `zstd -19` needs 8 MiB. */
export const MAX_WINDOW_BYTES = 16 * 1024 * 1024;

const MAGIC = 0xfd2fb528;
const isSkippableFrameMagic = (magic: number): boolean => magic >>> 4 === 0x184d2a5;

export function createZstdFrameReader(input: ByteReader): ZstdFrameReader {
  /** Offset at which the current frame must end, if it has a length prefix. */
  let expectedEnd: number | undefined;

  /** Whether an empty frame was seen. That is allowed only as the stream's single frame. */
  let wasEmpty = false;

  async function seekNextFrame(): Promise<boolean> {
    if (expectedEnd !== undefined && expectedEnd !== input.getOffset()) {
      throw new CompressionDamaged(
        `byte ${input.getOffset()}: a zstd frame does not have the length given in its prefix`,
      );
    }
    expectedEnd = undefined;
    if (!(await input.hasMore())) return false;
    if (wasEmpty) throw new CompressionDamaged(`byte ${input.getOffset()}: the preceding zstd frame is empty`);
    if (isSkippableFrameMagic((await input.peek(4, 'a frame')).readUInt32LE())) {
      expectedEnd = await readFrameEndFromPzstdPrefix(input);
      if (!(await input.hasMore()))
        throw createUnexpectedZstdBytesError(input, 'nothing follows a zstd frame that programs skip');
    }
    if ((await input.peek(4, 'a frame')).readUInt32LE() === MAGIC) return true;
    throw new CompressionDamaged(`byte ${input.getOffset()}: no zstd frame starts here`);
  }

  async function* readFrame(): AsyncGenerator<Uint8Array> {
    const { length, checksum } = await peekFrameHeader(input);
    const start = input.getOffset();
    yield* input.readChunks(length, 'a block');
    for (let last = false; !last;) {
      const block = (await input.peek(3, 'a block')).readUIntLE(0, 3);
      wasEmpty ||= block === EMPTY_LAST && input.getOffset() === start + length;
      if (wasEmpty && start > 0) throw new CompressionDamaged(`byte ${start}: an empty zstd frame`);
      const type = (block >> 1) & 3;
      const size = block >> 3;
      last = (block & 1) === 1;
      if (type === 3) throw new CompressionDamaged(`byte ${input.getOffset()}: a zstd block of an unknown type`);
      yield* input.readChunks(3 + (type === 1 ? 1 : size), 'a block');
    }
    if (checksum) yield* input.readChunks(4, 'a block');
  }

  return { seekNextFrame, readFrame };
}

/** The block header of an empty last block. */
const EMPTY_LAST = 1;

/**
 * Consumes the skippable frame in which `pzstd` stores the next frame's length, and returns that frame's end offset.
 * Any other skippable frame is rejected, because it could hide bytes.
 */
async function readFrameEndFromPzstdPrefix(input: ByteReader): Promise<number> {
  const head = await input.peek(12, 'a frame');
  if (head.readUInt32LE(4) !== 4) {
    throw createUnexpectedZstdBytesError(input, `a zstd frame has ${head.readUInt32LE(4)} bytes that programs skip`);
  }
  const length = head.readUInt32LE(8);
  for await (const _ of input.readChunks(12, 'a block')) continue;
  return input.getOffset() + length;
}

const createUnexpectedZstdBytesError = (input: ByteReader, problem: string): Error =>
  new CompressionDamaged(`byte ${input.getOffset()}: ${problem}; unpack the file with \`zstd -d\` and give the result`);

/** Returns the length of a frame's header, and whether a checksum follows its blocks. */
async function peekFrameHeader(input: ByteReader): Promise<{ length: number; checksum: boolean }> {
  const descriptor = (await input.peek(5, 'a frame')).readUInt8(4);
  // Reject the frame header's reserved and unused bits: decompressors ignore one, so damage there would go unnoticed.
  if ((descriptor & 0x18) !== 0)
    throw new CompressionDamaged(`byte ${input.getOffset() + 4}: an unused bit of zstd is set`);
  const single = (descriptor & 0x20) !== 0;
  const dictionary = [0, 1, 2, 4][descriptor & 3] ?? 0;
  const size = [single ? 1 : 0, 2, 4, 8][descriptor >> 6] ?? 0;
  const length = 5 + (single ? 0 : 1) + dictionary + size;
  const head = await input.peek(length, 'a frame');
  const window = single ? decodeContentSize(head.subarray(length - size)) : decodeWindowSize(head.readUInt8(5));
  if (window > MAX_WINDOW_BYTES) throw new WindowTooLarge(window, MAX_WINDOW_BYTES);
  return { length, checksum: (descriptor & 4) !== 0 };
}

function decodeWindowSize(windowDescriptorByte: number): number {
  const base = 2 ** (10 + (windowDescriptorByte >> 3));
  return base + (base / 8) * (windowDescriptorByte & 7);
}

/** Decodes a zstd frame header's field for the decompressed size. A two-byte field stores the size minus 256. */
const decodeContentSize = (field: Buffer): number =>
  field.length === 8
    ? Number(field.readBigUInt64LE())
    : field.readUIntLE(0, field.length) + (field.length === 2 ? 256 : 0);
