import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The version at which the last restore took the lease. An old node that returns with a higher one had gone on without its plugin. */
const NAME = 'restored';

export function readRestoredVersion(folder: string): number | undefined {
  const file = join(folder, NAME);
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  return text === '' ? undefined : Number(text);
}

export function writeRestoredVersion(folder: string, version: number | undefined): void {
  writeFileSync(join(folder, NAME), String(version ?? ''), { mode: 0o600, flush: true });
}
