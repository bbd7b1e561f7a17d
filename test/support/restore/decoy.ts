import { lstat, readdir, readFile, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { sha256 } from '#io/crypto/digest.ts';

/** Describes all that is in the folders of a node that a restore test must leave alone. Follows no link. */
export async function describeFolders(...folders: readonly string[]): Promise<Record<string, string>> {
  const found: Record<string, string> = {};

  const visit = async (path: string): Promise<void> => {
    const stats = await lstat(path);
    // A folder's time shows a file that was created and removed again.
    found[path] = `mode ${stats.mode}, owner ${stats.uid}, modified ${stats.mtimeMs}`;
    if (stats.isFile()) found[path] += `, ${sha256(await readFile(path))}`;
    if (stats.isSymbolicLink()) found[path] += `, to ${await readlink(path)}`;
    if (stats.isDirectory()) for (const name of await readdir(path)) await visit(join(path, name));
  };

  for (const folder of folders) await visit(folder);
  return found;
}
