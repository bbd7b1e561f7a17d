// `npm run test:long -- [--list] [PART…]` runs these parts, or all. With `--list`, it only prints their files.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { findPart, listLongFiles, PARTS } from './parts.ts';

const ROOT = join(import.meta.dirname, '../..');

function exitWithUsageError(message: string): never {
  process.stderr.write(`${message}\n`);
  return process.exit(2);
}

function listFilesOfPart(part: string): string[] {
  if (!Object.hasOwn(PARTS, part)) {
    exitWithUsageError(`There is no part "${part}". Choose from: ${Object.keys(PARTS).join(', ')}`);
  }

  const files = listLongFiles(ROOT).filter((file) => findPart(file) === part);
  if (files.length === 0) exitWithUsageError(`The part "${part}" has no test file. Correct test/runner/parts.ts.`);
  return files;
}

const args = process.argv.slice(2);
const namedParts = args.filter((arg) => arg !== '--list');
const parts = namedParts.length > 0 ? [...new Set(namedParts)] : Object.keys(PARTS);
const files = parts.flatMap(listFilesOfPart);

if (args.includes('--list')) {
  process.stdout.write(files.map((file) => `${findPart(file)} ${file}\n`).join(''));
} else {
  // One run for all parts, so that no core is idle at the end of each.
  const jest = ['--run', 'jest', '--', '--selectProjects', 'long', '--runTestsByPath', ...files];
  process.exitCode = spawnSync(process.execPath, jest, { cwd: ROOT, stdio: 'inherit' }).status ?? 1;
}
