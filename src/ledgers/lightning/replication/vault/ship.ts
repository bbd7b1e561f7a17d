import { type FileHandle, open } from 'node:fs/promises';
import { defineError, getErrorCode } from '#core/errors.ts';
import { TargetAway } from '../errors.ts';
import { readAcknowledgedPosition } from '../log/acknowledged.ts';
import { getVersionDelta } from '../log/decide.ts';
import { LogDamaged } from '../log/errors.ts';
import { getLogPath, getSnapshotPath, listLogFiles } from '../log/files.ts';
import { decodeRecord, RECORD, RECORD_HEADER_BYTES, readRecordLength } from '../log/record.ts';
import { writeVaultVersion } from '../replica/in-vault.ts';
import { readReachedVersionIfAhead, recordReachedVersionIfAhead } from '../replica/newer-version.ts';
import type { Entry, EntryLink } from './entry.ts';
import { buildNextEncryptedEntry, type LogWriter, type NewEntryContent, putEntryIfAbsent } from './log.ts';

/** Target size of an entry before compression. A single write can be larger. */
const ENTRY_PAYLOAD_BYTES = 8 * 1024 * 1024;

/** The replica's disk was rolled back to an older copy. */
export const ReplicaSetBack = defineError(
  'ReplicaSetBack',
  'refused',
  (node: string, replicaVersion: number, vaultVersion: number) => [
    `the replica of ${node} has version ${replicaVersion}, but the vault has ${vaultVersion} already: its disk was rolled back`,
    'Stop the node, send its database to the replica with `ledgerhold lightning snapshot`, and start the node again.',
  ],
);

export const OtherShipper = defineError('OtherShipper', 'refused', (node: string) => [
  `another process writes the changes of ${node} into the same vault`,
  'Run `ledgerhold lightning ship` only on the replica’s machine, and once for each node. If this is a new replica, ship to another --vault.',
]);

/**
 * Uploads the next chunk of a replica's `folder` to the vault, reading the files directly. Resolves to the new entry,
 * or to undefined if the vault has everything that was acknowledged. It can also start over with the entire state, for
 * when earlier entries are unusable.
 */
export async function uploadNextEntry(
  folder: string,
  writer: LogWriter,
  newestShippedEntry: EntryLink | undefined,
  restartFromFullState = false,
): Promise<Entry | undefined> {
  const vaultVersion = newestShippedEntry?.header.version ?? null;
  const { version: replicaVersion, position } = readAcknowledgedPosition(folder);
  if (vaultVersion !== null) writeVaultVersion(folder, vaultVersion);
  // A log that was just reset to a snapshot may be missing the newest write, which was never committed.
  if (vaultVersion !== null && replicaVersion !== undefined)
    recordReachedVersionIfAhead(folder, replicaVersion, position === 0 ? (vaultVersion - 1) >>> 0 : vaultVersion);
  const addition =
    (await readNextEntry(folder, newestShippedEntry, restartFromFullState)) ??
    buildNewerVersionMarker(folder, newestShippedEntry, replicaVersion);
  if (addition === undefined) return undefined;
  // An uploaded database may be missing the newest write, which its node then sends again.
  const allowedLag = addition.kind === 'database' ? 1 : 0;
  if (
    vaultVersion !== null &&
    replicaVersion !== undefined &&
    addition.payload.length > 0 &&
    getVersionDelta(replicaVersion, vaultVersion) > allowedLag
  )
    throw new ReplicaSetBack(writer.node, replicaVersion, vaultVersion);
  const entry = await buildNextEncryptedEntry(writer, newestShippedEntry, {
    ...addition,
    version: getNewerVersion(vaultVersion, addition.version),
  });
  if (!(await putEntryIfAbsent(writer, entry))) throw new OtherShipper(writer.node);
  return entry;
}

const getNewerVersion = (versionA: number | null, versionB: number | null): number | null =>
  versionA === null || (versionB !== null && getVersionDelta(versionA, versionB) > 0) ? versionB : versionA;

/** Builds an empty vault entry with a version that the node reached but the replica lacks, so restores see the gap. */
function buildNewerVersionMarker(
  folder: string,
  newestShippedEntry: EntryLink | undefined,
  replicaVersion: number | undefined,
): NewEntryContent | undefined {
  const version = replicaVersion === undefined ? undefined : readReachedVersionIfAhead(folder, replicaVersion);
  if (version === undefined || newestShippedEntry === undefined) return undefined;
  const { kind, replica, version: vaultVersion } = newestShippedEntry.header;
  if (getNewerVersion(vaultVersion, version) === vaultVersion) return undefined;
  const position = kind === 'writes' ? replica.position : 0;
  return { kind: 'writes', beginsState: false, payload: Buffer.alloc(0), version, replica: { ...replica, position } };
}

async function readNextEntry(
  folder: string,
  newestShippedEntry: EntryLink | undefined,
  restartFromFullState: boolean,
): Promise<NewEntryContent | undefined> {
  const { snapshot } = listLogFiles(folder);
  const shipped = newestShippedEntry?.header.replica;
  const isNew = restartFromFullState || shipped === undefined || shipped.log < (snapshot?.number ?? 1);
  const from = isNew ? { log: snapshot?.number ?? 1, position: 0 } : shipped;
  if (snapshot?.number === from.log && (isNew || newestShippedEntry?.header.kind === 'database')) {
    const { size, payload } = await readFileUnlessUnlinkedMeanwhile(getSnapshotPath(folder, snapshot), async (file) => {
      const { size } = await file.stat();
      return {
        size,
        payload: await readBytes(file, from.position, Math.min(ENTRY_PAYLOAD_BYTES, size - from.position)),
      };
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
  const position = newestShippedEntry?.header.kind === 'writes' && !isNew ? from.position : 0;
  return readNextAcknowledgedWrites(folder, { log: from.log, position }, isNew);
}

interface Position {
  readonly log: number;
  readonly position: number;
}

async function readNextAcknowledgedWrites(
  folder: string,
  { log, position }: Position,
  beginsState: boolean,
): Promise<NewEntryContent | undefined> {
  const last = readAcknowledgedPosition(folder);
  if (log > last.number) return undefined;
  const name = getLogPath(folder, log);
  const records = await readFileUnlessUnlinkedMeanwhile(name, async (file) => {
    const end = log === last.number ? last.position : (await file.stat()).size;
    return position < end ? readCompleteRecords(file, name, position, end) : undefined;
  });
  if (records === undefined)
    return log === last.number
      ? undefined
      : readNextAcknowledgedWrites(folder, { log: log + 1, position: 0 }, beginsState);
  const { payload, version } = records;
  const replica = { log, position: position + payload.length };
  return { kind: 'writes', beginsState, payload, version: version ?? null, replica };
}

/** Rejects with `TargetAway` if compaction removes the file meanwhile, because the data read may be truncated. */
async function readFileUnlessUnlinkedMeanwhile<Result>(
  path: string,
  read: (file: FileHandle) => Promise<Result>,
): Promise<Result> {
  try {
    await using file = await open(path);
    const result = read(file);
    await Promise.allSettled([result]);
    if ((await file.stat()).nlink > 0) return await result;
  } catch (error) {
    if (getErrorCode(error) !== 'ENOENT') throw error;
  }
  throw new TargetAway('the replica has just replaced a file by a snapshot', 'Run this again.');
}

/** Reads at least one complete record from `startOffset` on, and returns the bytes and the version of the last write. */
async function readCompleteRecords(file: FileHandle, pathForErrors: string, startOffset: number, endOffset: number) {
  const header = await readBytes(file, startOffset, RECORD_HEADER_BYTES);
  const length = Math.min(endOffset - startOffset, Math.max(ENTRY_PAYLOAD_BYTES, readRecordLength(header) ?? 0));
  const bytes = await readBytes(file, startOffset, length);
  let version: number | undefined;
  let at = 0;
  for (let size = readRecordLength(bytes); size !== undefined && at + size <= bytes.length;) {
    const record = decodeRecord(bytes.subarray(at, at + size));
    if (record === undefined) break;
    if (record.kind === RECORD.write) version = record.version;
    at += size;
    size = readRecordLength(bytes.subarray(at));
  }
  if (at === 0 || (startOffset + length === endOffset && at < length))
    throw new LogDamaged(pathForErrors, `byte ${startOffset + at} does not start a complete write`);
  return { payload: bytes.subarray(0, at), version };
}

async function readBytes(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  let read = 0;
  for (let more = 1; more > 0 && read < length; read += more)
    more = (await file.read(bytes, read, length - read, position + read)).bytesRead;
  return bytes.subarray(0, read);
}
