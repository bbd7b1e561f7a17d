import { rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreMissingFile } from '#io/system/file-errors.ts';

/** In the network folder. It exists only if the plugin could not arm one of its guards at the node's last start. */
const GUARD_PROBLEMS_FILE = 'ledgerhold-guard-problems.txt';

export const GUARD_RISK = 'If the plugin is killed, lightningd may commit changes that its replica lacks';

export const GUARD_REMEDY = 'Make that available to lightningd, on its PATH, and restart it.';

export function writeGuardProblems(folder: string, problems: readonly string[]): void {
  const file = join(folder, GUARD_PROBLEMS_FILE);
  if (problems.length === 0) rmSync(file, { force: true });
  else writeFileSync(file, problems.map((problem) => `${problem.replaceAll('\n', ' ')}\n`).join(''));
}

export async function readGuardProblems(folder: string): Promise<string[]> {
  const text = await readFile(join(folder, GUARD_PROBLEMS_FILE), 'utf8').catch(ignoreMissingFile);
  return (text ?? '').split('\n').filter((line) => line !== '');
}
