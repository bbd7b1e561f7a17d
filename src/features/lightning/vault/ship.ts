import { type FileHandle, open } from 'node:fs/promises';
import { types } from 'node:util';
import { defineError } from '../../../core/errors.ts';
import { TargetAway } from '../errors.ts';
import { readAcknowledged } from '../log/acknowledged.ts';
import { versionsBetween } from '../log/decide.ts';
import { LogDamaged } from '../log/errors.ts';
import { listLog, logFile, snapshotFile } from '../log/files.ts';
import { decodeRecord, HEADER, lengthOfRecord, RECORD } from '../log/record.ts';
import { noteInVault } from '../replica/in-vault.ts';
import { readNewerVersion, recordNewerVersion } from '../replica/newer-version.ts';
import type { Entry, Link } from './entry.ts';
import { type Addition, type LogWriter, nextEntry, putEntry } from './log.ts';

/** Of one entry, before it is compressed. A single write can be larger. */
const PIECE = 8 * 1024 * 1024;

/** Somebody has put an old disk or copy under the replica. */
export const ReplicaSetBack = defineError('ReplicaSetBack', 'refused', (node: string, has: number, had: number) => [
  `the replica of ${node} has version ${has}, but the vault has ${had} already: its disk was set back`,
  'Stop the node, give the replica the whole database with `ledgerhold lightning snapshot`, and start the node again.',
]);

export const OtherShipper = defineError('OtherShipper', 'refused', (node: string) => [
  `somebody else writes the changes of ${node} into the same vault`,
  'Run `ledgerhold lightning ship` only beside the replica, and once for each node. If this is a new replica, ship to another --vault.',
]);

/**
 * Brings the next piece of what a replica keeps in `folder` to the vault, beside the replica and without its help. Resolves
 * to the new entry, or to undefined if the vault has everything that was acknowledged. `again`: begins with the whole state,
 * because entries before it cannot be used any more.
 */
export async function shipNext(
  folder: string,
  writer: LogWriter,
  newest: Link | undefined,
  again = false,
): Promise<Entry | undefined> {
  const had = newest?.header.version ?? null;
  const { version: has, position } = readAcknowledged(folder);
  if (had !== null) noteInVault(folder, had);
  // A log that has just begun with a snapshot may lack the newest write, which was never committed.
  if (had !== null && has !== undefined) recordNewerVersion(folder, has, position === 0 ? (had - 1) >>> 0 : had);
  const addition = (await nextAddition(folder, newest, again)) ?? newerVersionAddition(folder, newest, has);
  if (addition === undefined) return undefined;
  // A database that was uploaded may lack the newest write, which its node then sends again.
  const mayLack = addition.kind === 'database' ? 1 : 0;
  if (had !== null && has !== undefined && addition.payload.length > 0 && versionsBetween(has, had) > mayLack)
    throw new ReplicaSetBack(writer.node, has, had);
  const entry = await nextEntry(writer, newest, { ...addition, version: later(had, addition.version) });
  if (!(await putEntry(writer, entry))) throw new OtherShipper(writer.node);
  return entry;
}

const later = (one: number | null, other: number | null): number | null =>
  one === null || (other !== null && versionsBetween(one, other) > 0) ? other : one;

/** No record, and a version that the replica lacks: `restore --vault` finds it even if the replica's disk is set back later. */
function newerVersionAddition(folder: string, newest: Link | undefined, has: number | undefined): Addition | undefined {
  const version = has === undefined ? undefined : readNewerVersion(folder, has);
  if (version === undefined || newest === undefined) return undefined;
  const { kind, replica, version: had } = newest.header;
  if (later(had, version) === had) return undefined;
  const position = kind === 'writes' ? replica.position : 0;
  return { kind: 'writes', beginsState: false, payload: Buffer.alloc(0), version, replica: { ...replica, position } };
}

async function nextAddition(folder: string, newest: Link | undefined, again: boolean): Promise<Addition | undefined> {
  const { snapshot } = listLog(folder);
  const shipped = newest?.header.replica;
  const isNew = again || shipped === undefined || shipped.log < (snapshot?.number ?? 1);
  const from = isNew ? { log: snapshot?.number ?? 1, position: 0 } : shipped;
  if (snapshot?.number === from.log && (isNew || newest?.header.kind === 'database')) {
    const { size, payload } = await reading(snapshotFile(folder, snapshot), async (file) => {
      const { size } = await file.stat();
      return { size, payload: await bytesAt(file, from.position, Math.min(PIECE, size - from.position)) };
    });
    const position = from.position + payload.length;
    const version = position === size ? snapshot.version : null;
    if (payload.length > 0)
      return {
        kind: 'database',
        beginsState: isNew,
        payload,
        version,
        replica: { log: from.log, position },
      };
  }
  const position = newest?.header.kind === 'writes' && !isNew ? from.position : 0;
  return writesFrom(folder, { log: from.log, position }, isNew);
}

interface Position {
  readonly log: number;
  readonly position: number;
}

async function writesFrom(
  folder: string,
  { log, position }: Position,
  beginsState: boolean,
): Promise<Addition | undefined> {
  const last = readAcknowledged(folder);
  if (log > last.number) return undefined;
  const name = logFile(folder, log);
  const records = await reading(name, async (file) => {
    const end = log === last.number ? last.position : (await file.stat()).size;
    return position < end ? recordsAt(file, name, position, end) : undefined;
  });
  if (records === undefined)
    return log === last.number ? undefined : writesFrom(folder, { log: log + 1, position: 0 }, beginsState);
  const { payload, version } = records;
  const replica = { log, position: position + payload.length };
  return { kind: 'writes', beginsState, payload, version: version ?? null, replica };
}

/** Rejects with `TargetAway` if a snapshot replaces the file meanwhile: what was read of it can be cut. */
async function reading<Result>(path: string, read: (file: FileHandle) => Promise<Result>): Promise<Result> {
  try {
    await using file = await open(path);
    const result = read(file);
    await Promise.allSettled([result]);
    if ((await file.stat()).nlink > 0) return await result;
  } catch (error) {
    if (!types.isNativeError(error) || !('code' in error) || error.code !== 'ENOENT') throw error;
  }
  throw new TargetAway('the replica has just replaced a file by a snapshot', 'Run this again.');
}

/** Whole records from `start` on, at least one, and the version of the last write among them. */
async function recordsAt(file: FileHandle, name: string, start: number, end: number) {
  const header = await bytesAt(file, start, HEADER);
  const length = Math.min(end - start, Math.max(PIECE, lengthOfRecord(header) ?? 0));
  const bytes = await bytesAt(file, start, length);
  let version: number | undefined;
  let at = 0;
  for (let size = lengthOfRecord(bytes); size !== undefined && at + size <= bytes.length; ) {
    const record = decodeRecord(bytes.subarray(at, at + size));
    if (record === undefined) break;
    if (record.kind === RECORD.write) version = record.version;
    at += size;
    size = lengthOfRecord(bytes.subarray(at));
  }
  if (at === 0 || (start + length === end && at < length))
    throw new LogDamaged(name, `byte ${start + at} begins no whole write`);
  return { payload: bytes.subarray(0, at), version };
}

async function bytesAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  let read = 0;
  for (let more = 1; more > 0 && read < length; read += more)
    more = (await file.read(bytes, read, length - read, position + read)).bytesRead;
  return bytes.subarray(0, read);
}
