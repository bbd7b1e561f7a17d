import { getManager, getOperation, hasValidChecksum, isWalSegment, RECORD_HEADER, walkRecords } from './records.ts';

// Finds the records of a WAL segment that decide where a recovery ends. Source: `rmgrlist.h`, `xact.h`,
// `dbcommands.c` and `tablespace.h`.

/** A commit or abort record. A recovery to a time stops only at such a record. */
export interface Commit {
  readonly lsn: number;
  /** Milliseconds since 1970. */
  readonly time: number;
}

/** A `CREATE TABLESPACE`. Its replay links to the same absolute path, wherever the server was restored. */
export interface CreatedTablespace {
  readonly lsn: number;
  readonly oid: number;
  readonly location: string;
}

export interface SegmentContents {
  /** In the order of the log. */
  readonly commits: readonly Commit[];
  /** The `PREPARE TRANSACTION` records, with their times. No recovery to a time stops at one. */
  readonly prepared: readonly Commit[];
  /** The positions of the changes that take effect without their commit, such as those of `DROP DATABASE`. */
  readonly irreversible: readonly number[];
  readonly tablespaces: readonly CreatedTablespace[];
  /** The latest time in the segment, including restore points, which `pgbackrest check` creates. */
  readonly latest: number | undefined;
  /** The position from which the segment cannot be read. 0 if none of it can. */
  readonly unreadFrom: number | undefined;
  /** The last record continues in the next segment, and may belong in these lists. */
  readonly needsNext: boolean;
}

const MANAGER = { log: 0, transaction: 1, database: 4, tablespace: 5, heap: 10 };
const POSTGRES_EPOCH = Date.UTC(2000, 0, 1);

/** Takes any bytes. */
export function scanSegment(segment: Buffer, nextSegment?: Buffer): SegmentContents {
  const commits: Commit[] = [];
  const prepared: Commit[] = [];
  const irreversible: number[] = [];
  const tablespaces: CreatedTablespace[] = [];
  let latest: number | undefined;
  if (!isWalSegment(segment))
    return { commits, prepared, irreversible, tablespaces, latest, unreadFrom: 0, needsNext: false };

  const end = walkRecords(segment, nextSegment, (record, lsn) => {
    if (isIrreversible(record)) irreversible.push(lsn);
    if (createsTablespace(record)) {
      if (!hasValidChecksum(record)) return false;
      tablespaces.push(...parseTablespace(record, lsn));
    }
    if (!hasTime(record)) return true;

    const time = hasValidChecksum(record) ? parseTimestamp(record) : undefined;
    if (time === undefined) return false;

    latest = Math.max(latest ?? time, time);
    if (isCommit(record)) commits.push({ lsn, time });
    if (isPrepare(record)) prepared.push({ lsn, time });
    return true;
  });

  const isOpen = end.state === 'continued' && mayMatter(end.start);
  const isUnread = end.state === 'unreadable' || (isOpen && nextSegment !== undefined);
  const unreadFrom = isUnread ? end.lsn : undefined;
  return {
    commits,
    prepared,
    irreversible,
    tablespaces,
    latest,
    unreadFrom,
    needsNext: isOpen && nextSegment === undefined,
  };
}

const mayMatter = (start: Buffer): boolean =>
  start.length < RECORD_HEADER || hasTime(start) || isInPlaceUpdate(start) || isIrreversible(start);

/** Commit and abort, each also of a prepared transaction. */
const ENDS_OF_TRANSACTION = [0x00, 0x20, 0x30, 0x40];

const isCommit = (record: Buffer): boolean =>
  getManager(record) === MANAGER.transaction && ENDS_OF_TRANSACTION.includes(getOperation(record) & 0x70);

const isPrepare = (record: Buffer): boolean =>
  getManager(record) === MANAGER.transaction && (getOperation(record) & 0x70) === 0x10;

const hasTime = (record: Buffer): boolean => isCommit(record) || isPrepare(record) || isRestorePoint(record);

const isRestorePoint = (record: Buffer): boolean => getManager(record) === MANAGER.log && getOperation(record) === 0x70;

const createsTablespace = (record: Buffer): boolean =>
  getManager(record) === MANAGER.tablespace && getOperation(record) === 0x00;

const isInPlaceUpdate = (record: Buffer): boolean =>
  getManager(record) === MANAGER.heap && (getOperation(record) & 0x70) === 0x70;

/** Tablespace 1664 and database 0, with which the address of a shared catalog's block begins. */
const SHARED_CATALOG = Buffer.from([0x80, 0x06, 0, 0, 0, 0, 0, 0]);

/** The first block's address follows a header whose size depends on the version and on compression. */
const FIRST_BLOCK_END = RECORD_HEADER + 24;

/** `DROP DATABASE` first marks the row in `pg_database` as invalid, in place, and later removes the files. */
function isIrreversible(record: Buffer): boolean {
  const manager = getManager(record);
  if (manager === MANAGER.database || manager === MANAGER.tablespace) return true;
  return isInPlaceUpdate(record) && record.subarray(RECORD_HEADER, FIRST_BLOCK_END).includes(SHARED_CATALOG);
}

/** Sizes of the headers that may precede a record's data, by id: origin, top-level transaction, data length. */
const SUBHEADERS: Readonly<Record<number, number>> = { 253: 3, 252: 5, 254: 5, 255: 2 };

/** The offset of the data in a record that refers to no block. */
function findData(record: Buffer): number {
  let at = RECORD_HEADER;
  for (let id = 0; id < 254 && at < record.length;) {
    id = record.readUInt8(at);
    at += SUBHEADERS[id] ?? record.length;
  }
  return at;
}

/** The data is the OID and the path. A tablespace within `pg_tblspc` has an empty path, and is left out. */
function parseTablespace(record: Buffer, lsn: number): CreatedTablespace[] {
  const at = findData(record);
  const location = record.subarray(at + 4, -1).toString();
  return location.startsWith('/') ? [{ lsn, oid: record.readUInt32LE(at), location }] : [];
}

/** In `xl_xact_prepare`, the time follows a magic number, a length, the transaction and the database. */
const PREPARE_TIME_OFFSET = 16;

/** The data of a commit, abort or restore point begins with its time. */
function parseTimestamp(record: Buffer): number | undefined {
  const at = findData(record) + (isPrepare(record) ? PREPARE_TIME_OFFSET : 0);
  if (at + 8 > record.length) return undefined;

  const microseconds = record.readInt32LE(at + 4) * 2 ** 32 + record.readUInt32LE(at);
  return POSTGRES_EPOCH + microseconds / 1000;
}
