import { computeCrc32c } from '../../crypto/crc32c.ts';

// Splits a WAL segment into records. Source: `xlog_internal.h`, `xlogrecord.h` and `xlogreader.c`, the same from
// version 10 to 18. Only for little-endian servers.

const PAGE_HEADER = { short: 24, long: 40 };
export const RECORD_HEADER = 24;

/** The page begins with the rest of a record. */
const PAGE_CONTINUES_RECORD = 0x0001;

/** The sizes of a page that PostgreSQL can be built with. */
const PAGE_SIZES = [1, 2, 4, 8, 16, 32, 64].map((kibibytes) => kibibytes * 1024);

/** Whether the bytes have the header and the size of a WAL segment. */
export function isWalSegment(bytes: Buffer): boolean {
  if (bytes.length <= PAGE_HEADER.long || bytes.readUInt16LE(0) >> 12 !== 0xd) return false;
  const pageBytes = bytes.readUInt32LE(36);
  return bytes.readUInt32LE(32) === bytes.length && PAGE_SIZES.includes(pageBytes) && bytes.length % pageBytes === 0;
}

/** How far the records that begin in a segment were read. */
export type SegmentEnd =
  | { readonly state: 'read' }
  /** The last record continues after the given bytes. `start` is what they have of it. */
  | { readonly state: 'continued'; readonly lsn: number; readonly start: Buffer }
  | { readonly state: 'unreadable'; readonly lsn: number };

/** Returns false if the record is invalid. */
type Visit = (record: Buffer, lsn: number) => boolean;

/** A record that continues on the next page. */
interface OpenRecord {
  /** Undefined if it has begun in an earlier segment. */
  readonly lsn: number | undefined;
  readonly parts: Buffer[];
  missingBytes: number;
}

interface Walk {
  readonly visit: Visit;
  /** The position at which the next segment begins. */
  readonly endLsn: number;
  /** The position of the last whole record. */
  previous?: number;
  open?: OpenRecord | undefined;
}

/**
 * Visits the whole records that begin in `segment`, which must pass `isWalSegment`. With `nextSegment`, it also visits
 * the record that ends there, and checks the link between the two.
 */
export function walkRecords(segment: Buffer, nextSegment: Buffer | undefined, visit: Visit): SegmentEnd {
  const firstLsn = readLsn(segment, 8);
  const pageBytes = segment.readUInt32LE(36);
  const walk: Walk = { visit, endLsn: firstLsn + segment.length };

  let pageLsn = firstLsn;
  for (const bytes of nextSegment === undefined ? [segment] : [segment, nextSegment]) {
    for (let at = 0; at + pageBytes <= bytes.length; at += pageBytes, pageLsn += pageBytes) {
      const page = bytes.subarray(at, at + pageBytes);
      // A page that was never written, or is left over in a recycled file, has another address.
      const isValid = page.readUInt16LE(0) === segment.readUInt16LE(0) && readLsn(page, 8) === pageLsn;
      if (!isValid) return toUnreadable(walk, walk.open?.lsn ?? pageLsn);

      const end = walkPage(walk, page, pageLsn, at === 0 ? PAGE_HEADER.long : PAGE_HEADER.short);
      if (end !== undefined) return end;
    }
  }

  const { lsn, parts = [] } = walk.open ?? {};
  if (lsn === undefined || lsn >= walk.endLsn) return READ;
  return { state: 'continued', lsn, start: Buffer.concat(parts) };
}

const READ: SegmentEnd = { state: 'read' };

/** A fault that lies wholly in the next segment is found when that one is read. */
const toUnreadable = ({ endLsn }: Walk, lsn: number): SegmentEnd =>
  lsn >= endLsn ? READ : { state: 'unreadable', lsn };

/** Returns undefined if the walk continues on the next page. */
function walkPage(walk: Walk, page: Buffer, pageLsn: number, headerBytes: number): SegmentEnd | undefined {
  const continuesRecord = (page.readUInt16LE(2) & PAGE_CONTINUES_RECORD) !== 0;
  const restBytes = page.readUInt32LE(16);
  const isFirstPage = headerBytes === PAGE_HEADER.long && pageLsn < walk.endLsn;

  // If a crash has cut a record, PostgreSQL starts anew on the next page, with a link to the last whole record.
  if (!continuesRecord && restBytes === 0) walk.open = undefined;
  else if (isFirstPage) walk.open = { lsn: undefined, parts: [], missingBytes: restBytes };
  else if (!continuesRecord || walk.open?.missingBytes !== restBytes)
    return toUnreadable(walk, walk.open?.lsn ?? pageLsn);

  return isFirstPage && isEndOfSwitch(page, restBytes) ? READ : walkPageBody(walk, page, pageLsn, headerBytes);
}

function walkPageBody(walk: Walk, page: Buffer, pageLsn: number, headerBytes: number): SegmentEnd | undefined {
  for (let at = headerBytes; at < page.length;) {
    const lsn = pageLsn + at;
    const length = walk.open?.missingBytes ?? page.readUInt32LE(at);
    if (walk.open === undefined && length < RECORD_HEADER) return toUnreadable(walk, lsn);

    const part = page.subarray(at, at + length);
    const isWhole = walk.open === undefined && part.length === length;
    const end = isWhole ? acceptRecord(walk, part, lsn) : addPart(walk, part, lsn, length);
    if (end !== undefined) return end;
    at += Math.ceil(length / 8) * 8;
  }
  return undefined;
}

/** A switch that begins in the last bytes of one segment leaves all of the next one empty. */
const isEndOfSwitch = (firstPage: Buffer, restBytes: number): boolean =>
  restBytes > 0 &&
  restBytes < RECORD_HEADER &&
  firstPage.subarray(PAGE_HEADER.long + restBytes).every((byte) => byte === 0);

function addPart(walk: Walk, part: Buffer, lsn: number, length: number): SegmentEnd | undefined {
  const open = walk.open ?? { lsn, parts: [], missingBytes: length };
  open.parts.push(part);
  open.missingBytes -= part.length;

  walk.open = open.missingBytes > 0 ? open : undefined;
  if (open.missingBytes > 0 || open.lsn === undefined) return undefined;
  return acceptRecord(walk, Buffer.concat(open.parts), open.lsn);
}

function acceptRecord(walk: Walk, record: Buffer, lsn: number): SegmentEnd | undefined {
  const { previous, endLsn } = walk;
  if (lsn >= endLsn && previous === undefined) return READ;

  // The record before the first one is in another segment, so the checksum stands in for the link.
  const isLinked = previous === undefined ? hasValidChecksum(record) : readLsn(record, 8) === previous;
  if (!isLinked) return { state: 'unreadable', lsn };
  if (lsn >= endLsn) return READ;

  if (!walk.visit(record, lsn)) return { state: 'unreadable', lsn };
  walk.previous = lsn;
  return isSwitch(record) ? READ : undefined;
}

/** The rest of the segment is unused. */
const isSwitch = (record: Buffer): boolean => getManager(record) === 0 && getOperation(record) === 0x40;

/** The id of the record's resource manager, from `rmgrlist.h`. */
export const getManager = (record: Buffer): number => record.readUInt8(17);

export const getOperation = (record: Buffer): number => record.readUInt8(16) & 0xf0;

/** The checksum covers the data, and then the header up to the checksum. */
export const hasValidChecksum = (record: Buffer): boolean =>
  computeCrc32c(record.subarray(0, 20), computeCrc32c(record.subarray(RECORD_HEADER))) === record.readUInt32LE(20);

const readLsn = (bytes: Buffer, at: number): number => bytes.readUInt32LE(at + 4) * 2 ** 32 + bytes.readUInt32LE(at);
