import { formatSegmentName, type SegmentPlace } from './timelines.ts';

/** The files of WAL segments, each identified by an index. */
export interface SegmentTable {
  /** The indexes of all segments, sorted by name. */
  readonly segments: readonly number[];
  getPlace(segment: number): SegmentPlace;
  getName(segment: number): string;
  /** Within the archive's folder. */
  getPath(segment: number): string;
  /** In milliseconds since 1970. */
  getStoredAt(segment: number): number;
}

export interface SegmentFile extends SegmentPlace {
  /** Hexadecimal. */
  readonly checksum: string;
  /** Such as `.gz`; empty without compression. */
  readonly extension: string;
  readonly storedAt: number;
}

/** The offsets in a row. `suffix` is the index of what follows the stored bytes of the checksum. */
const ROW = { timeline: 0, high: 4, low: 8, storedAt: 12, suffix: 18, checksumBytes: 21, checksum: 22 };
const MAX_CHECKSUM_BYTES = 20;
const ROW_BYTES = ROW.checksum + MAX_CHECKSUM_BYTES;
const ROWS_PER_BLOCK = 4096;

/** A server that archives a segment each minute has half a million files after a year, so each is a row in a buffer. */
export function createSegmentTable(): { add(file: SegmentFile): void; close(): SegmentTable } {
  const blocks: Buffer[] = [];
  const suffixes = new Map<string, number>();
  let count = 0;

  const getBlock = (index: number): Buffer =>
    (blocks[Math.floor(index / ROWS_PER_BLOCK)] ??= Buffer.alloc(ROWS_PER_BLOCK * ROW_BYTES));
  const getOffset = (index: number): number => (index % ROWS_PER_BLOCK) * ROW_BYTES;
  const readNumber = (index: number, field: number, bytes = 4): number =>
    getBlock(index).readUIntBE(getOffset(index) + field, bytes);

  const getPlace = (index: number): SegmentPlace => ({
    timeline: readNumber(index, ROW.timeline),
    high: readNumber(index, ROW.high),
    low: readNumber(index, ROW.low),
  });
  const getName = (index: number): string => formatSegmentName(getPlace(index));
  const getPath = (index: number): string => {
    const name = getName(index);
    const start = getOffset(index) + ROW.checksum;
    const checksum = getBlock(index).toString('hex', start, start + readNumber(index, ROW.checksumBytes, 1));
    return `${name.slice(0, 16)}/${name}-${checksum}${[...suffixes.keys()][readNumber(index, ROW.suffix, 3)]}`;
  };
  const compareNames = (a: number, b: number): number =>
    readNumber(a, ROW.timeline) - readNumber(b, ROW.timeline) ||
    readNumber(a, ROW.high) - readNumber(b, ROW.high) ||
    readNumber(a, ROW.low) - readNumber(b, ROW.low);

  return {
    add({ timeline, high, low, checksum, extension, storedAt }) {
      const block = getBlock(count);
      const row = getOffset(count);
      count += 1;

      const checksumBytes = block.write(checksum, row + ROW.checksum, MAX_CHECKSUM_BYTES, 'hex');
      const suffix = checksum.slice(2 * checksumBytes) + extension;
      if (!suffixes.has(suffix)) suffixes.set(suffix, suffixes.size);

      block.writeUInt32BE(timeline, row + ROW.timeline);
      block.writeUInt32BE(high, row + ROW.high);
      block.writeUInt32BE(low, row + ROW.low);
      block.writeIntBE(storedAt, row + ROW.storedAt, 6);
      block.writeUIntBE(suffixes.get(suffix) ?? 0, row + ROW.suffix, 3);
      block.writeUInt8(checksumBytes, row + ROW.checksumBytes);
    },
    close() {
      const sorted = Uint32Array.from({ length: count }, (_, index) => index).sort(
        (a, b) => compareNames(a, b) || a - b,
      );
      // Of two files with the same name, the last one counts.
      const isLast = (index: number, at: number) => at + 1 === count || compareNames(index, sorted[at + 1] ?? 0) !== 0;
      const getStoredAt = (index: number) => getBlock(index).readIntBE(getOffset(index) + ROW.storedAt, 6);

      return { segments: Array.from(sorted.filter(isLast)), getPlace, getName, getPath, getStoredAt };
    },
  };
}
