import { appendFile, mkdir, rename, rm } from 'node:fs/promises';
import type { ByteFilter } from '../../../core/ports.ts';
import { type LogFiles, logFile, snapshotFile } from '../log/files.ts';
import { rebuild } from '../log/rebuild.ts';
import { type Entry, EntryDamaged } from './entry.ts';
import { type LogPlace, openPayload, readEntry } from './log.ts';

export interface VaultRebuild extends LogPlace {
  readonly decrypt: ByteFilter;
  /** The last entry to use. */
  readonly newest: Entry;
  /** The file to write. `<to>.parts` is used meanwhile. */
  readonly to: string;
}

/** Makes the database from the entries of a vault. Resolves to its version. Rejects with `EntryDamaged` or `LogDamaged`. */
export async function rebuildFromVault({ decrypt, newest, to, ...place }: VaultRebuild): Promise<number> {
  const folder = `${to}.parts`;
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { mode: 0o700 });
  try {
    return rebuild({ folder, files: await collect(folder, decrypt, newest, place), to });
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Puts the payloads together again to the files of a log: a database, if there is one, and one log of all writes. */
export async function collect(folder: string, decrypt: ByteFilter, newest: Entry, place: LogPlace): Promise<LogFiles> {
  const log = logFile(folder, 1);
  const database = `${log}.database`;
  await appendFile(log, '');
  let version: number | undefined;
  let before: Entry | undefined;
  for (let n = newest.header.base; n <= newest.header.n; n += 1) {
    const entry = n === newest.header.n ? newest : await readEntry(place, n);
    const name = `${place.vault.url}, entry ${n} of ${place.node}`;
    if (entry === undefined) throw new EntryDamaged(name, 'it is missing');
    if (before !== undefined && entry.header.previous !== before.sha256)
      throw new EntryDamaged(name, 'it does not follow the one before it');
    before = entry;
    const { kind } = entry.header;
    await appendFile(kind === 'database' ? database : log, await openPayload(entry, decrypt));
    if (kind === 'database') version = entry.header.version ?? 0;
  }
  if (version === undefined) return { snapshot: undefined, logs: [1] };
  const snapshot = { number: 1, version };
  await rename(database, snapshotFile(folder, snapshot));
  return { snapshot, logs: [1] };
}
