import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { LAST_RELEASE } from './released.ts';

const ROOT = join(import.meta.dirname, '../..');

/** False in a shallow clone. */
export const hasPreviousRelease = spawnSync('git', ['cat-file', '-e', LAST_RELEASE.commit], { cwd: ROOT }).status === 0;

/** Builds the last release from the git history, with this checkout's packages. Returns its folder in `parent`. */
export function buildPreviousRelease(parent: string): string {
  const folder = join(parent, 'previous');
  const archive = join(parent, 'source.tar');
  mkdirSync(folder);
  execFileSync('git', ['archive', '--output', archive, LAST_RELEASE.commit], { cwd: ROOT });
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder });
  return folder;
}
