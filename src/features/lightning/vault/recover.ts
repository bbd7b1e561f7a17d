import { appendFileSync, closeSync, mkdirSync, openSync, readSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { defineError } from '../../../core/errors.ts';
import type { ByteFilter } from '../../../core/ports.ts';
import { beginAnew } from '../log/begin-anew.ts';
import { versionsBetween } from '../log/decide.ts';
import { type LogFiles, logFile, snapshotFile, UNFINISHED } from '../log/files.ts';
import { readRecords } from '../log/read.ts';
import { checkDatabase, rebuild } from '../log/rebuild.ts';
import { decodeRecord, RECORD } from '../log/record.ts';
import { type Entry, EntryDamaged } from './entry.ts';
import { type LogPlace, type LogWriter, openPayload, readEntry, readNewest } from './log.ts';
import { collect } from './rebuild.ts';
import { takeWrites, writesOf } from './writes.ts';

export interface Recovery {
  /** Of the node: it has no log yet. */
  readonly folder: string;
  /** With the key of this machine. */
  readonly writer: LogWriter;
  readonly decrypt: ByteFilter;
}

export const NothingToRecover = defineError('NothingToRecover', 'refused', (node: string, url: string, why: string) => [
  `no newest database of ${node} is in ${url}: ${why}`,
  'Restore from the replica that the node had, with `ledgerhold lightning restore`. Start no node with an older database.',
]);

export const VaultBehind = defineError(
  'VaultBehind',
  'refused',
  (node: string, url: string, reached: number, has: number) => [
    `${node} has reached version ${reached}, and ${url} has only version ${has}`,
    'If the old machine’s disk can be read, its database is the newest: start the replica with that machine’s --folder, and run `ledgerhold lightning snapshot`. If not, `ledgerhold lightning restore --lost replica` says what is left.',
  ],
);

/**
 * Begins a node's log on a new machine with the newest state in the vault. From then on the old machine cannot add a write
 * any more. Until then nothing has changed. Resolves to the version.
 */
export async function recover({ folder, writer, decrypt }: Recovery): Promise<number> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const to = join(folder, `recovered${UNFINISHED}`);
  const place = { vault: writer.vault, node: writer.node };
  for (;;) {
    const last = await readNewest({ ...place, node: writesOf(place.node) });
    if (last === undefined)
      throw new NothingToRecover(place.node, place.vault.url, 'the node never waited for this vault');
    const version = await rebuildNewest(place, last, { decrypt, to });
    if (!(await takeWrites({ ...writer, node: last.header.node }, last, version))) continue;
    beginAnew(folder, to, version);
    return version;
  }
}

/** Adds the single writes to what was shipped. */
async function rebuildNewest(
  place: LogPlace,
  last: Entry,
  { decrypt, to }: { readonly decrypt: ByteFilter; readonly to: string },
): Promise<number> {
  const folder = `${to}.parts`;
  try {
    const files = await newestWhole(folder, decrypt, place);
    await addWrites(folder, files, { place, last, decrypt });
    const version = rebuild({ folder, files, to });
    const ahead = versionsBetween(last.header.version ?? 0, version);
    if (ahead < 0 && (await openPayload(last, decrypt)).length === 0)
      throw new VaultBehind(place.node, place.vault.url, last.header.version ?? 0, version);
    if (ahead < 0) throw new EntryDamaged(place.vault.url, `it leads to version ${version} of ${place.node} only`);
    // The newest write may have been shipped before the vault had it as a single one.
    if (ahead > 1) throw new NothingToRecover(place.node, place.vault.url, 'the node went on without waiting for it');
    return version;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The newest state that was shipped to its end. Without one, an empty log. */
async function newestWhole(folder: string, decrypt: ByteFilter, place: LogPlace): Promise<LogFiles> {
  let newest = await readNewest(place);
  for (;;) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { mode: 0o700 });
    if (newest === undefined) break;
    const files = await collect(folder, decrypt, newest, place);
    if (files.snapshot === undefined || isWhole(snapshotFile(folder, files.snapshot))) return files;
    newest = newest.header.base === 1 ? undefined : await readEntry(place, newest.header.base - 1);
  }
  appendFileSync(logFile(folder, 1), '');
  return { snapshot: undefined, logs: [1] };
}

/** Whether a SQLite file has as many pages as its header says. */
function isWhole(file: string): boolean {
  const header = Buffer.alloc(100);
  const fd = openSync(file, 'r');
  readSync(fd, header, 0, header.length, 0);
  closeSync(fd);
  const page = header.readUInt16BE(16);
  return statSync(file).size >= (page === 1 ? 65_536 : page) * header.readUInt32BE(28) && page > 0;
}

interface SingleWrites {
  readonly place: LogPlace;
  readonly last: Entry;
  readonly decrypt: ByteFilter;
}

async function addWrites(folder: string, files: LogFiles, { place, last, decrypt }: SingleWrites): Promise<void> {
  const log = logFile(folder, 1);
  const written = lastWrite(log);
  const base = files.snapshot === undefined ? 0 : checkDatabase(snapshotFile(folder, files.snapshot));
  const version = written ?? base;
  const entries: Entry[] = [];
  // A log that began anew can be one version behind the write before it.
  for (let entry = last; versionsBetween(entry.header.version ?? 0, version) <= 1; ) {
    entries.push(entry);
    const { node, n } = entry.header;
    if (n === 1) break;
    const before = await readEntry({ ...place, node }, n - 1);
    if (before === undefined) throw new EntryDamaged(`${place.vault.url}, entry ${n - 1} of ${node}`, 'it is missing');
    if (before.sha256 !== entry.header.previous)
      throw new EntryDamaged(`${place.vault.url}, entry ${n} of ${node}`, 'it does not follow the one before it');
    entry = before;
  }
  for (const entry of entries.reverse()) {
    const record = decodeRecord(await openPayload(entry, decrypt));
    if (record === undefined) continue;
    // A write that the database has cannot be played again. One at the end of the log is replaced by itself.
    const ahead = versionsBetween(version, record.version);
    if (ahead > 0 || (ahead === 0 && (written !== undefined || record.kind === RECORD.beside)))
      appendFileSync(log, record.bytes);
  }
}

/** The version of the newest write in a log. */
function lastWrite(log: string): number | undefined {
  const fd = openSync(log, 'r');
  try {
    let version: number | undefined;
    for (const record of readRecords(fd)) if (record.kind === RECORD.write) version = record.version;
    return version;
  } finally {
    closeSync(fd);
  }
}
