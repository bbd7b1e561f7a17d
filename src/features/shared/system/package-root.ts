import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The package's folder. Works from the sources and from the built file. */
export const PACKAGE_ROOT = findPackageRoot(import.meta.dirname);
export const MANUAL_FOLDER = join(PACKAGE_ROOT, 'docs');

function findPackageRoot(folder: string): string {
  if (existsSync(join(folder, 'package.json')) || folder === dirname(folder)) return folder;
  return findPackageRoot(dirname(folder));
}

export function readPackageVersion(): string {
  const { version } = JSON.parse(readFileSync(join(PACKAGE_ROOT, 'package.json'), 'utf8')) as { version: string };
  return version;
}
