import { resolve } from 'node:path';
import * as z from 'zod';
import { getFileErrorCodeOrFallback } from '#io/system/file-errors.ts';
import { readTextFile } from '#io/system/text-file.ts';

/** The texts of a node's config files, by their paths from its folder. */
export const NodeFiles = z.record(z.string(), z.string());
export type NodeFiles = z.infer<typeof NodeFiles>;

/** Reads those that exist. An unreadable one must not cost the backup of the keys, so `notes` names it. */
export async function readNodeFiles(
  folder: string,
  paths: readonly string[],
): Promise<{ files: NodeFiles; notes: { unreadFiles?: string } }> {
  const files: NodeFiles = {};
  const unread: string[] = [];
  for (const path of new Set(paths)) {
    try {
      files[path] = await readTextFile(resolve(folder, path));
    } catch (error) {
      if (getFileErrorCodeOrFallback(error) !== 'ENOENT') unread.push(resolve(folder, path));
    }
  }
  return { files, notes: unread.length === 0 ? {} : { unreadFiles: unread.join(', ') } };
}

export const warnOfUnreadFiles = (unread: string | undefined): string[] =>
  unread === undefined ? [] : [`the backup lacks ${unread}, which a restore needs. Run this as the node’s user.`];
