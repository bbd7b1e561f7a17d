import { copyFile, stat } from 'node:fs/promises';
import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { getErrorMessage } from '#core/errors.ts';
import { CopyCheckpoint } from '#core/members/copy-checkpoint.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';

/** A member has no signing key. The digest detects damage, and only the file's location prevents forgery. */
const StoredCheckpoint = z.object({ checkpoint: CopyCheckpoint, sha256: z.string() });

/** A backup adds about 1.2 kB, so this is enough for 25 years of hourly backups. */
const MAX_FILE_BYTES = 256 * 2 ** 20;

const WRITABLE_BY_ALL = 0o002;

/** Has neither field if the file does not exist. */
export interface CheckpointReading {
  readonly checkpoint?: CopyCheckpoint;
  /** Why the file's content cannot be used. */
  readonly fault?: string;
  /** The file may be something else, which was named by mistake. */
  readonly isUnrecognized?: boolean;
}

export async function readCopyCheckpoint(path: string): Promise<CheckpointReading> {
  try {
    const stats = await stat(path).catch(ignoreMissingFile);
    if (stats === undefined) return {};

    const { data: stored } = StoredCheckpoint.safeParse(tryParseJson(await readTextFile(path, MAX_FILE_BYTES)));
    if (stored === undefined) return { fault: 'it is damaged, or not a checkpoint', isUnrecognized: true };
    if (stored.sha256 !== computeDigest(stored.checkpoint)) return { fault: 'it is damaged' };
    if ((stats.mode & WRITABLE_BY_ALL) !== 0) return { fault: 'every user of this machine can write to it' };

    return { checkpoint: stored.checkpoint };
  } catch (error) {
    return { fault: `it cannot be read: ${getErrorMessage(error)}`, isUnrecognized: true };
  }
}

/** Replaces the file atomically. Of two concurrent checks, the later one wins: both checkpoints are valid. */
export async function writeCopyCheckpoint(path: string, checkpoint: CopyCheckpoint): Promise<void> {
  const text = JSON.stringify({ checkpoint, sha256: computeDigest(checkpoint) });
  await writeFileAtomically(path, `${text}\n`, { shared: true });
}

/** Copies a file that is about to be replaced, and resolves to the path of the copy. */
export async function preserveFile(path: string, now: Date): Promise<string> {
  const copy = `${path}.${now.getTime()}.old`;
  await copyFile(path, copy);
  return copy;
}

const computeDigest = (checkpoint: CopyCheckpoint): string => sha256(toCanonicalBytes(checkpoint));
