import { computeCrc32c } from '#io/crypto/crc32c.ts';

// Writes a log in PostgreSQL's format, with faults that a real server writes only by chance.

export interface FakeRecord {
  readonly manager: number;
  readonly operation: number;
  /** All that follows the header. */
  readonly data: Buffer;
  /** Replaces the position of the record before. */
  readonly link?: number;
}

export const SWITCH: FakeRecord = { manager: 0, operation: 0x40, data: Buffer.alloc(0) };

/** `time`: milliseconds since 1970. */
export function buildCommit(time: number): FakeRecord {
  const data = Buffer.from([255, 8, 0, 0, 0, 0, 0, 0, 0, 0]);
  data.writeBigInt64LE(BigInt(time - Date.UTC(2000, 0, 1)) * 1000n, 2);
  return { manager: 1, operation: 0, data };
}

export function buildPrepare(time: number): FakeRecord {
  const data = Buffer.concat([Buffer.from([255, 24]), Buffer.alloc(16), buildCommit(time).data.subarray(2)]);
  return { manager: 1, operation: 0x10, data };
}

/** An insert of this size, with its header. */
export const buildFiller = (bytes: number): FakeRecord => ({
  manager: 10,
  operation: 0,
  data: Buffer.alloc(bytes - 24, 7),
});

interface LogShape {
  /** The number of the first segment. */
  readonly first: number;
  readonly segmentBytes: number;
  readonly pageBytes: number;
}

function encodeRecord({ manager, operation, data }: FakeRecord, link: number): Buffer {
  const header = Buffer.alloc(24);
  header.writeUInt32LE(24 + data.length);
  header.writeBigUInt64LE(BigInt(link), 8);
  header.set([operation, manager], 16);
  header.writeUInt32LE(computeCrc32c(header.subarray(0, 20), computeCrc32c(data)), 20);
  return Buffer.concat([header, data]);
}

export function createLogWriter({ first, segmentBytes, pageBytes }: LogShape) {
  const segments: Buffer[] = [];
  let lsn = first * segmentBytes;
  let previous = 0;

  const put = (bytes: Buffer): void => {
    if (lsn % segmentBytes === 0) segments.push(Buffer.alloc(segmentBytes));
    segments.at(-1)?.set(bytes, lsn % segmentBytes);
    lsn += Math.ceil(bytes.length / 8) * 8;
  };

  const openPage = (restBytes: number): void => {
    const header = Buffer.alloc(40);
    header.writeUInt16LE(0xd1_10);
    header.writeUInt16LE(restBytes > 0 ? 1 : 0, 2);
    header.writeBigUInt64LE(BigInt(lsn), 8);
    header.writeUInt32LE(restBytes, 16);
    header.writeUInt32LE(segmentBytes, 32);
    header.writeUInt32LE(pageBytes, 36);
    put(header.subarray(0, lsn % segmentBytes === 0 ? 40 : 24));
  };

  /** Returns the record's position. `pages`: a crash cuts the record after so many. */
  const append = (record: FakeRecord, pages = Number.POSITIVE_INFINITY): number => {
    if (lsn % pageBytes === 0) openPage(0);
    const start = lsn;

    let rest = encodeRecord(record, record.link ?? previous);
    for (let page = 0; rest.length > 0 && page < pages; page += 1) {
      if (page > 0) openPage(rest.length);
      const room = pageBytes - (lsn % pageBytes);
      put(rest.subarray(0, room));
      rest = rest.subarray(room);
    }

    if (rest.length === 0) previous = start;
    return start;
  };

  return { segments, append };
}
