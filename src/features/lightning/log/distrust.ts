import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LogDamaged } from './errors.ts';

/** This file holds the reason why a log that looks complete may be missing acknowledged writes. */
const NAME = 'distrusted';

/** Marks the log of every node in the folder, because it is unknown which nodes lost writes. */
export function distrustLogs(folder: string, why: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isDirectory()) writeFileSync(join(folder, entry.name, NAME), why, { flush: true });
}

/** Throws `LogDamaged` if the log is marked as distrusted. */
export function requireTrust(folder: string): void {
  const file = join(folder, NAME);
  if (existsSync(file)) throw new LogDamaged(folder, readFileSync(file, 'utf8'));
}

/** Call this after the log has been reset. */
export const trustAgain = (folder: string): void => rmSync(join(folder, NAME), { force: true });
