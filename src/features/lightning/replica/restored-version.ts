import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomicallySync } from '../../../io/system/replace-file.ts';

/**
 * The file with the version at the last restore. An old node that returns with a higher version has kept running
 * without its plugin.
 */
const RESTORED_VERSION_FILE = 'restored';

export function readRestoredVersion(folder: string): number | undefined {
  const file = join(folder, RESTORED_VERSION_FILE);
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  return text === '' ? undefined : Number(text);
}

export function writeRestoredVersion(folder: string, version: number | undefined): void {
  writeFileAtomicallySync(join(folder, RESTORED_VERSION_FILE), String(version ?? ''));
}
