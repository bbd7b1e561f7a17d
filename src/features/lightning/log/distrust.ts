import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LogDamaged } from './errors.ts';

/** A file with the reason why a log may lack acknowledged writes though it looks whole. */
const NAME = 'distrusted';

/** Of every node in the folder: nobody knows whose writes are missing. */
export function distrustLogs(folder: string, why: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) writeFileSync(join(folder, entry.name, NAME), why, { flush: true });
}

/** Throws `LogDamaged` if the log is not to be trusted. */
export function requireTrust(folder: string): void {
  const file = join(folder, NAME);
  if (existsSync(file)) throw new LogDamaged(folder, readFileSync(file, 'utf8'));
}

/** After the log has begun anew. */
export const trustAgain = (folder: string): void => rmSync(join(folder, NAME), { force: true });
