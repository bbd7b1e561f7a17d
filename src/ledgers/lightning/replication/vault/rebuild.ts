import { appendFile, mkdir, rename, rm } from 'node:fs/promises';
import type { ByteFilter } from '#core/ports.ts';
import { ColdObject } from '#core/vault.ts';
import { assertThawed } from '#vault/access/cold.ts';
import { getLightningKey } from '#vault/layout/layout.ts';
import { getLogPath, getSnapshotPath, type LogFiles } from '../log/files.ts';
import { rebuildDatabase } from '../log/rebuild.ts';
import { type Entry, EntryDamaged } from './entry.ts';
import { type LogLocation, openPayload, readVerifiedEntry } from './log.ts';

export interface VaultRebuild extends LogLocation {
  readonly decrypt: ByteFilter;
  /** The last entry to use. */
  readonly newest: Entry;
  /** The file to write. `<to>.parts` is used as a temporary folder. */
  readonly to: string;
}

/** Rebuilds the database from a vault, and resolves to its version. Rejects with `EntryDamaged` or `LogDamaged`. */
export async function rebuildFromVault({ decrypt, newest, to, ...location }: VaultRebuild): Promise<number> {
  const folder = `${to}.parts`;
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { mode: 0o700 });
  try {
    return rebuildDatabase({ folder, files: await downloadLogFiles(folder, decrypt, newest, location), to });
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** At a cold entry, rejects with all cold ones up to number `last`. */
async function readNeededEntry(location: LogLocation, n: number, last: number): Promise<Entry | undefined> {
  try {
    return await readVerifiedEntry(location, n);
  } catch (error) {
    const toKey = (_: unknown, offset: number): string => getLightningKey(location.node, n + offset);
    if (error instanceof ColdObject) await assertThawed(location.vault, Array.from({ length: last - n }, toKey));
    throw error;
  }
}

/** Reassembles the entries' payloads into log files: a snapshot, if there is one, and one log of all writes. */
export async function downloadLogFiles(
  folder: string,
  decrypt: ByteFilter,
  newest: Entry,
  location: LogLocation,
): Promise<LogFiles> {
  const log = getLogPath(folder, 1);
  const database = `${log}.database`;
  await appendFile(log, '');
  let version: number | undefined;
  let previous: Entry | undefined;
  for (let n = newest.header.base; n <= newest.header.n; n += 1) {
    const entry = n === newest.header.n ? newest : await readNeededEntry(location, n, newest.header.n);
    const name = `${location.vault.url}, entry ${n} of ${location.node}`;
    if (entry === undefined) throw new EntryDamaged(name, 'it is missing');
    if (previous !== undefined && entry.header.previous !== previous.sha256)
      throw new EntryDamaged(name, 'it does not follow the one before it');
    previous = entry;
    const { kind } = entry.header;
    await appendFile(kind === 'database' ? database : log, await openPayload(entry, decrypt));
    if (kind === 'database') version = entry.header.version ?? 0;
  }
  if (version === undefined) return { snapshot: undefined, logs: [1] };
  const snapshot = { number: 1, version };
  await rename(database, getSnapshotPath(folder, snapshot));
  return { snapshot, logs: [1] };
}
