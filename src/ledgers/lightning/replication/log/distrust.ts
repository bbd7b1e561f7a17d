import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LogDamaged } from './errors.ts';

/** This file holds the reason why a log that looks complete may be missing acknowledged writes. */
const MARKER_FILE = 'distrusted';

/** Marks the log of every node in the folder, because it is unknown which nodes lost writes. */
export function markAllNodeLogsDistrusted(folder: string, reason: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) writeFileSync(join(folder, entry.name, MARKER_FILE), reason, { flush: true });
}

/** Throws `LogDamaged` if the log is marked as distrusted. */
export function assertLogTrusted(folder: string): void {
  const file = join(folder, MARKER_FILE);
  if (existsSync(file)) throw new LogDamaged(folder, readFileSync(file, 'utf8'));
}

/** Removes the marker that blocks the use of a log. Call only after the log has been reset. */
export const clearDistrustMark = (folder: string): void => rmSync(join(folder, MARKER_FILE), { force: true });
