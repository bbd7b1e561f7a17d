import { appendFileSync, mkdirSync } from 'node:fs';
import { open, readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { sha256 } from '#io/crypto/digest.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';

export const PROGRESS_SUFFIX = '.progress';

const WRITABLE_BY_ALL = 0o002;

/**
 * Reads the entries of a file that `appendProgress` has written, without damaged ones. Rejects if another user could
 * have written them.
 */
export async function readProgress(path: string): Promise<unknown[]> {
  await using file = await open(path).catch(ignoreMissingFile);
  if (file === undefined) return [];

  const { mode, uid } = await file.stat();
  if ((mode & WRITABLE_BY_ALL) !== 0 || uid !== (process.getuid?.() ?? uid))
    throw new Error('another user can write to it');

  const entries: unknown[] = [];
  for await (const line of file.readLines({ autoClose: false })) {
    const json = line.slice(line.indexOf(' ') + 1);
    if (line.startsWith(`${sha256(Buffer.from(json))} `)) entries.push(JSON.parse(json));
  }
  return entries;
}

/** Synchronous, so that the entry outlasts a kill. Each begins a line, because the previous one may have been cut. */
export function appendProgress(path: string, entry: object): void {
  const json = JSON.stringify(entry);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  appendFileSync(path, `\n${sha256(Buffer.from(json))} ${json}`, { mode: 0o600 });
}

/** Removes the progress files in a folder that nothing has continued for so long. */
export async function removeAbandonedProgress(folder: string, maxAgeMs: number): Promise<void> {
  const names = (await readdir(folder).catch(ignoreMissingFile)) ?? [];

  for (const name of names.filter((each) => each.endsWith(PROGRESS_SUFFIX))) {
    const stats = await stat(join(folder, name)).catch(ignoreMissingFile);
    if (stats !== undefined && Date.now() - stats.mtimeMs > maxAgeMs) await rm(join(folder, name), { force: true });
  }
}
