import { appendFileSync, mkdirSync, readSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { defineError } from '#core/errors.ts';
import type { ByteFilter } from '#core/ports.ts';
import { UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';
import { getVersionDelta } from '../log/decide.ts';
import { getLogPath, getSnapshotPath, type LogFiles, openDescriptor } from '../log/files.ts';
import { readLogFile } from '../log/read.ts';
import { readVerifiedVersion, rebuildDatabase } from '../log/rebuild.ts';
import { decodeRecord, RECORD } from '../log/record.ts';
import { startNewLogFromDatabase } from '../log/reset.ts';
import { type Entry, EntryDamaged } from './entry.ts';
import { type LogLocation, type LogWriter, openPayload, readNewestEntry, readVerifiedEntry } from './log.ts';
import { downloadLogFiles } from './rebuild.ts';
import { claimWriteStream, getWritesStreamName } from './writes.ts';

export interface LogRecoveryOptions {
  /** The node's folder, which has no log yet. */
  readonly folder: string;
  /** Signs with this machine's key. */
  readonly writer: LogWriter;
  readonly decrypt: ByteFilter;
}

export const NothingToRecover = defineError('NothingToRecover', 'refused', (node: string, url: string, why: string) => [
  `${url} does not have the newest database of ${node}: ${why}`,
  'Restore from the replica that the node had, with `ledgerhold lightning restore`. Never start a node with an older database.',
]);

export const VaultBehind = defineError(
  'VaultBehind',
  'refused',
  (node: string, url: string, reached: number, has: number) => [
    `${node} has reached version ${reached}, and ${url} has only version ${has}`,
    'If the old machine’s disk can be read, its database is the newest: start the replica with that machine’s --folder, and run `ledgerhold lightning snapshot`. If not, `ledgerhold lightning restore --lost replica` says what can be recovered.',
  ],
);

/**
 * Starts a node's log on a new machine from the newest state in the vault, and locks the old machine out of adding
 * writes. If it fails before that, the vault is unchanged. Resolves to the version.
 */
export async function takeOverLogFromVault({ folder, writer, decrypt }: LogRecoveryOptions): Promise<number> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const to = join(folder, `recovered${UNFINISHED_SUFFIX}`);
  const location = { vault: writer.vault, node: writer.node };
  for (;;) {
    const last = await readNewestEntry({ ...location, node: getWritesStreamName(location.node) });
    if (last === undefined)
      throw new NothingToRecover(location.node, location.vault.url, 'the node never waited for this vault');
    const version = await rebuildNewestState(location, last, { decrypt, to });
    if (!(await claimWriteStream({ ...writer, node: last.header.node }, last, version))) continue;
    startNewLogFromDatabase(folder, to, version);
    return version;
  }
}

/** Rebuilds the database from the shipped log and the single writes after it. */
async function rebuildNewestState(
  location: LogLocation,
  newestWriteEntry: Entry,
  { decrypt, to }: { readonly decrypt: ByteFilter; readonly to: string },
): Promise<number> {
  const folder = `${to}.parts`;
  try {
    const files = await downloadNewestCompleteState(folder, decrypt, location);
    await appendUnshippedWritesToLog(folder, files, { location, last: newestWriteEntry, decrypt });
    const version = rebuildDatabase({ folder, files, to });
    const ahead = getVersionDelta(newestWriteEntry.header.version ?? 0, version);
    if (ahead < 0 && (await openPayload(newestWriteEntry, decrypt)).length === 0)
      throw new VaultBehind(location.node, location.vault.url, newestWriteEntry.header.version ?? 0, version);
    if (ahead < 0)
      throw new EntryDamaged(location.vault.url, `it leads to version ${version} of ${location.node} only`);
    // The database may be one version ahead of the per-write entries. Any more, and the node bypassed the vault.
    if (ahead > 1)
      throw new NothingToRecover(location.node, location.vault.url, 'the node continued without waiting for it');
    return version;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Downloads the newest state whose snapshot was shipped completely. If there is none, creates an empty log. */
async function downloadNewestCompleteState(
  folder: string,
  decrypt: ByteFilter,
  location: LogLocation,
): Promise<LogFiles> {
  let newest = await readNewestEntry(location);
  for (;;) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { mode: 0o700 });
    if (newest === undefined) break;
    const files = await downloadLogFiles(folder, decrypt, newest, location);
    if (files.snapshot === undefined || isCompleteDatabase(getSnapshotPath(folder, files.snapshot))) return files;
    newest = newest.header.base === 1 ? undefined : await readVerifiedEntry(location, newest.header.base - 1);
  }
  appendFileSync(getLogPath(folder, 1), '');
  return { snapshot: undefined, logs: [1] };
}

/** Whether a SQLite file has as many pages as its header says. */
function isCompleteDatabase(file: string): boolean {
  const header = Buffer.alloc(100);
  using database = openDescriptor(file, 'r');
  readSync(database.fd, header, 0, header.length, 0);
  const page = header.readUInt16BE(16);
  return statSync(file).size >= (page === 1 ? 65_536 : page) * header.readUInt32BE(28) && page > 0;
}

interface SingleWrites {
  readonly location: LogLocation;
  readonly last: Entry;
  readonly decrypt: ByteFilter;
}

async function appendUnshippedWritesToLog(
  folder: string,
  files: LogFiles,
  { location, last, decrypt }: SingleWrites,
): Promise<void> {
  const log = getLogPath(folder, 1);
  const written = readLastWriteVersion(log);
  const base = files.snapshot === undefined ? 0 : readVerifiedVersion(getSnapshotPath(folder, files.snapshot));
  const version = written ?? base;
  const entries: Entry[] = [];
  // Walks back through the per-write entries to one version before the log's: a reset log may be that far behind.
  for (let entry = last; getVersionDelta(entry.header.version ?? 0, version) <= 1;) {
    entries.push(entry);
    const { node, n } = entry.header;
    if (n === 1) break;
    const before = await readVerifiedEntry({ ...location, node }, n - 1);
    if (before === undefined)
      throw new EntryDamaged(`${location.vault.url}, entry ${n - 1} of ${node}`, 'it is missing');
    if (before.sha256 !== entry.header.previous)
      throw new EntryDamaged(`${location.vault.url}, entry ${n} of ${node}`, 'it does not follow the one before it');
    entry = before;
  }
  for (const entry of entries.reverse()) {
    const record = decodeRecord(await openPayload(entry, decrypt));
    if (record === undefined) continue;
    // Writes in the snapshot must not be replayed. Repeating the log's last write is harmless: it replaces itself.
    const ahead = getVersionDelta(version, record.version);
    if (ahead > 0 || (ahead === 0 && (written !== undefined || record.kind === RECORD.pragmas)))
      appendFileSync(log, record.bytes);
  }
}

/** Undefined if the log has no write. */
function readLastWriteVersion(logFile: string): number | undefined {
  let version: number | undefined;
  for (const record of readLogFile(logFile)) if (record.kind === RECORD.write) version = record.version;
  return version;
}
