/**
 * Finds the timestamped records in a WAL segment. Source: `xlog_internal.h`, `xlogrecord.h` and `xact.h`,
 * the same from version 10 to 18. Only for little-endian servers.
 */

/** Times are milliseconds since 1970. */
export interface SegmentTimes {
  /** The LSN of the last commit or abort, and the latest time of one. Recovery to a time stops only at such records. */
  readonly commit?: { readonly lsn: number; readonly time: number };
  /** The latest time in the segment, including restore points, which `pgbackrest check` creates. */
  readonly latest?: number;
}

const PAGE_HEADER = { short: 24, long: 40 };
const RECORD_HEADER = 24;
/** Bytes to read of each WAL record: enough for its headers and the timestamp of a commit or restore point. */
const RECORD_PREFIX_BYTES = 48;
const POSTGRES_EPOCH = Date.UTC(2000, 0, 1);

/** The sizes of a page that PostgreSQL can be built with. */
const PAGE_SIZES = [1, 2, 4, 8, 16, 32, 64].map((kibibytes) => kibibytes * 1024);

/** Whether the bytes are a complete WAL segment. The other functions here take nothing else. */
export function isWalSegment(bytes: Buffer): boolean {
  if (bytes.length <= PAGE_HEADER.long || bytes.readUInt16LE(0) >> 12 !== 0xd) return false;
  const pageBytes = bytes.readUInt32LE(36);
  return bytes.readUInt32LE(32) === bytes.length && PAGE_SIZES.includes(pageBytes) && bytes.length % pageBytes === 0;
}

/** Scans a WAL segment for timestamps. A record that continues in the next segment needs that segment too. */
export function scanTimestamps(segment: Buffer, nextSegment?: Buffer): SegmentTimes {
  let commit: SegmentTimes['commit'];
  let latest: number | undefined;
  for (const { lsn, start } of listRecords(segment, nextSegment)) {
    const manager = start.readUInt8(17);
    const operation = start.readUInt8(16) & 0xf0;
    const isCommit = isCommitRecord(start);
    if (!isCommit && !(manager === 0 && operation === 0x70)) continue;
    const time = parseRecordTimestamp(start);
    latest = Math.max(latest ?? time, time);
    if (isCommit) commit = { lsn, time: Math.max(commit?.time ?? time, time) };
  }
  return { ...(commit !== undefined && { commit }), ...(latest !== undefined && { latest }) };
}

/** A commit or abort record. */
export interface Commit {
  readonly lsn: number;
  /** Milliseconds since 1970. */
  readonly time: number;
}

/** In the order of the log. A record that continues in the next segment needs that segment too. */
export function listCommits(segment: Buffer, nextSegment?: Buffer): Commit[] {
  const commits: Commit[] = [];
  for (const { lsn, start } of listRecords(segment, nextSegment))
    if (isCommitRecord(start)) commits.push({ lsn, time: parseRecordTimestamp(start) });
  return commits;
}

/** The time of the segment's first commit or abort from this position on. */
export function findFirstCommitTime(segment: Buffer, fromLsn: number): number | undefined {
  for (const { lsn, start } of listRecords(segment, undefined))
    if (lsn >= fromLsn && isCommitRecord(start)) return parseRecordTimestamp(start);
  return undefined;
}

const isCommitRecord = (start: Buffer): boolean =>
  start.readUInt8(17) === 1 && [0x00, 0x20, 0x30, 0x40].includes(start.readUInt8(16) & 0x70);

/** Sizes of the headers that may precede a record's data, by id: origin, top-level transaction, data length. */
const SUBHEADERS: Readonly<Record<number, number>> = { 253: 3, 252: 5, 254: 5, 255: 2 };

/** Returns the time of a WAL commit, abort or restore point in epoch milliseconds, or 0 if it has none. */
function parseRecordTimestamp(recordFirstBytes: Buffer): number {
  let at = RECORD_HEADER;
  for (let id = 0; id < 254 && at < recordFirstBytes.length; ) {
    id = recordFirstBytes.readUInt8(at);
    at += SUBHEADERS[id] ?? recordFirstBytes.length;
  }
  return at + 8 > recordFirstBytes.length ? 0 : POSTGRES_EPOCH + Number(recordFirstBytes.readBigInt64LE(at)) / 1000;
}

/** The complete records that begin in `segment`, each with its first bytes. */
function* listRecords(
  segment: Buffer,
  nextSegment: Buffer | undefined,
): Generator<{ lsn: number; start: Buffer }, void> {
  const firstLsn = Number(segment.readBigUInt64LE(8));
  const body = Buffer.concat([
    ...listValidPageBodies(segment),
    ...(nextSegment === undefined ? [] : listValidPageBodies(nextSegment)),
  ]);
  const pageBytes = segment.readUInt32LE(36);
  const firstPage = pageBytes - PAGE_HEADER.long;
  const countPageHeaderBytesBeforeOffset = (offsetWithoutPageHeaders: number): number =>
    PAGE_HEADER.long +
    PAGE_HEADER.short * Math.floor(1 + (offsetWithoutPageHeaders - firstPage) / (pageBytes - PAGE_HEADER.short));
  // Skip the remainder of the previous segment's last record, whose length is in the first page header.
  for (let at = alignTo8Bytes(segment.readUInt32LE(16)); at + RECORD_HEADER <= body.length; ) {
    const offset = at + countPageHeaderBytesBeforeOffset(at);
    const length = body.readUInt32LE(at);
    if (offset >= segment.length || length < RECORD_HEADER || at + length > body.length) return;
    yield { lsn: firstLsn + offset, start: body.subarray(at, at + Math.min(length, RECORD_PREFIX_BYTES)) };
    at += alignTo8Bytes(length);
  }
}

/** Yields pages without their headers. Stops at one that was never written, or is left over in a recycled file. */
function* listValidPageBodies(segment: Buffer): Generator<Buffer, void> {
  const firstLsn = segment.readBigUInt64LE(8);
  const pageBytes = segment.readUInt32LE(36);
  for (let at = 0; at < segment.length && segment.readBigUInt64LE(at + 8) === firstLsn + BigInt(at); at += pageBytes) {
    yield segment.subarray(at + (at === 0 ? PAGE_HEADER.long : PAGE_HEADER.short), at + pageBytes);
  }
}

const alignTo8Bytes = (bytes: number): number => Math.ceil(bytes / 8) * 8;
