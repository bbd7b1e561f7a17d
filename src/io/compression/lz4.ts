import { CompressionDamaged } from '../system/file-errors.ts';

const MAGIC = 0x18_4d_22_04;
const FLAGS = { blockChecksum: 0x10, contentSize: 0x08, dictionary: 0x01 };
const STORED = 0x80_00_00_00;
const MIN_MATCH = 4;

/**
 * Decompresses one LZ4 frame in memory (Node.js has no LZ4). Does not verify checksums. Throws `CompressionDamaged`.
 * Source: `lz4_Frame_format.md` and `lz4_Block_format.md` of LZ4.
 */
export function decompressLz4(frame: Buffer): Buffer {
  if (frame.length < 7 || frame.readUInt32LE(0) !== MAGIC) throw new CompressionDamaged('lz4: no frame begins here');
  const flags = frame.readUInt8(4);
  const getOptionalFieldSize = (presenceFlagMask: number, sizeIfPresent: number): number =>
    (flags & presenceFlagMask) === 0 ? 0 : sizeIfPresent;
  const maxBlockBytes = 4 ** (((frame.readUInt8(5) >> 4) & 7) + 4);
  let output = Buffer.alloc(0);
  let written = 0;
  let at = 7 + getOptionalFieldSize(FLAGS.contentSize, 8) + getOptionalFieldSize(FLAGS.dictionary, 4);
  while (at + 4 <= frame.length) {
    const head = frame.readUInt32LE(at);
    if (head === 0) return output.subarray(0, written);
    const block = frame.subarray(at + 4, at + 4 + (head % STORED));
    at += 4 + (head % STORED) + getOptionalFieldSize(FLAGS.blockChecksum, 4);
    if (at > frame.length) break;
    if (written + maxBlockBytes > output.length) output = Buffer.concat([output], 2 * written + maxBlockBytes);
    written = head >= STORED ? written + block.copy(output, written) : decompressBlock(block, output, written);
  }
  throw new CompressionDamaged(`lz4: the frame ends after ${frame.length} bytes, before its last block`);
}

/** Appends to `output` at `outputOffset`, and returns the new end. A match may reach back into earlier blocks. */
function decompressBlock(block: Buffer, output: Buffer, outputOffset: number): number {
  let at = 0;
  let end = outputOffset;
  const readExtendedLength = (nibble: number): number => {
    let length = nibble;
    for (let more = nibble === 15 ? 255 : 0; more === 255; at += 1) {
      more = block[at] ?? 0;
      length += more;
    }
    return length;
  };
  while (at < block.length) {
    const token = block.readUInt8(at);
    at += 1;
    const literals = readExtendedLength(token >> 4);
    end += block.copy(output, end, Math.min(at, block.length), at + literals);
    at += literals;
    if (at === block.length) break;
    const distance = at + 2 > block.length ? 0 : block.readUInt16LE(at);
    at += 2;
    const length = readExtendedLength(token & 15) + MIN_MATCH;
    if (distance === 0 || distance > end || end + length > output.length) {
      throw new CompressionDamaged('lz4: a block refers to bytes outside of the data');
    }
    // An LZ4 match copies `length` bytes from `distance` bytes back. If the ranges overlap, the bytes repeat.
    if (length > distance) output.fill(output.subarray(end - distance, end), end, end + length);
    else output.copyWithin(end, end - distance, end - distance + length);
    end += length;
  }
  return end;
}
