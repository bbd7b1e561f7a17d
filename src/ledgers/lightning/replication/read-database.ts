import { existsSync, readSync, realpathSync, statSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { tryOrUndefined } from '#core/errors.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { openDescriptor } from './log/files.ts';

/** The file has no committed state to read: lightningd is writing it, or has crashed within a commit. */
export class CommitUnfinished extends Error {
  constructor() {
    super('a commit is unfinished');
  }
}

const PAUSE_MS = 2;

/** It has SQLite's change counter, which every commit raises before it writes another page. */
const HEADER_BYTES = 100;

/**
 * Runs `read` on the committed state of a node's database, and takes no lock: lightningd ends at once if it finds its
 * second database locked, and after a minute for its first. A read that overlaps a commit is discarded, and repeated
 * for up to `waitMs`. Throws `CommitUnfinished`, or the error of SQLite or `read`.
 *
 * Closing a file releases all of this process's locks on it, so never call this for a database that the caller has locked.
 */
export function readWithoutLock<T>(path: string, read: (database: DatabaseSync) => T, waitMs = 0): T {
  // SQLite keeps the journal beside the target of a link.
  const file = realpathSync(path);
  const deadline = performance.now() + waitMs;

  for (;;) {
    try {
      return readOnce(file, read);
    } catch (error) {
      if (!(error instanceof CommitUnfinished) || performance.now() >= deadline) throw error;
      // Nobody finishes the commit of a crashed node.
      if (getJournalAgeMs(file) > waitMs) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, PAUSE_MS);
  }
}

function readOnce<T>(file: string, read: (database: DatabaseSync) => T): T {
  // Only an ordinary connection sees the commits in a write-ahead log. In that mode, a reader blocks no writer.
  if (existsSync(`${file}-wal`)) {
    using database = new DatabaseSync(file, { readOnly: true });
    return read(database);
  }

  const before = readChangeMark(file);
  if (hasHotJournal(file)) throw new CommitUnfinished();
  const assertUnchanged = (): void => {
    if (hasHotJournal(file) || readChangeMark(file) !== before) throw new CommitUnfinished();
  };

  try {
    using database = openWithoutLock(file);
    return read(database);
  } finally {
    // Also replaces an error, because a half-written file looks damaged.
    assertUnchanged();
  }
}

/** SQLite neither locks such a file nor looks at its journal, so the caller must know that it does not change. */
export const openWithoutLock = (file: string): DatabaseSync =>
  new DatabaseSync(`${pathToFileURL(file).href}?immutable=1`, { readOnly: true });

/** Differs after a commit, and after a rollback, which leaves the header as it was. */
function readChangeMark(file: string): string {
  const header = Buffer.alloc(HEADER_BYTES);
  using descriptor = openDescriptor(file, 'r');
  readSync(descriptor.fd, header);
  return `${header.toString('hex')} ${statSync(file, { bigint: true }).mtimeNs}`;
}

function getJournalAgeMs(file: string): number {
  const journal = tryOrUndefined(() => statSync(`${file}-journal`));
  return journal === undefined ? 0 : Date.now() - journal.mtimeMs;
}

/** Whether the file may be half-written: during a commit, after a crash within one, or a power cut soon after one. */
export function hasHotJournal(file: string): boolean {
  if (!existsSync(file)) return false;

  // The journal's first bytes stay zero until the commit begins.
  const first = Buffer.alloc(1);
  try {
    using journal = openDescriptor(`${file}-journal`, 'r');
    readSync(journal.fd, first);
  } catch (error) {
    return ignoreMissingFile(error) ?? false;
  }
  return first[0] !== 0;
}
