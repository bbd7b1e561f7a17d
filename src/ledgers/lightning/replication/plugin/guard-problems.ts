import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreMissingFile } from '#io/system/file-errors.ts';

/** In the network folder. It exists only if one of the plugin's guards is not armed, or was not at the node's last stop. */
const GUARD_PROBLEMS_FILE = 'ledgerhold-guard-problems.txt';

/** In the network folder, from the first write until a planned end. A plugin that is killed cannot write a reason. */
const ARMED_FILE = 'ledgerhold-guards-armed';

export const GUARD_END =
  'the plugin has ended unexpectedly, so its guards have killed lightningd before it could commit a change that the replica lacks';

export const UNPLANNED_END = `at the node’s last run, either the machine or all of the node’s processes went down, or ${GUARD_END}`;

export const GUARD_RISK = 'If the plugin is killed, lightningd may commit changes that its replica lacks';

export const GUARD_REMEDY =
  'Make that available to lightningd, on its PATH, check its limits of memory and processes, and restart it.';

export function writeGuardProblems(folder: string, problems: readonly string[]): void {
  const file = join(folder, GUARD_PROBLEMS_FILE);
  if (problems.length === 0) rmSync(file, { force: true });
  else writeFileSync(file, problems.map((problem) => `${problem.replaceAll('\n', ' ')}\n`).join(''));
}

export async function readGuardProblems(folder: string): Promise<string[]> {
  const text = await readFile(join(folder, GUARD_PROBLEMS_FILE), 'utf8').catch(ignoreMissingFile);
  return (text ?? '').split('\n').filter((line) => line !== '');
}

export function recordArmed(folder: string, isArmed: boolean): void {
  const file = join(folder, ARMED_FILE);
  if (isArmed) writeFileSync(file, '');
  else rmSync(file, { force: true });
}

/** If the plugin is not running, this means that it has ended without disarming its guards. */
export const isRecordedAsArmed = (folder: string): boolean => existsSync(join(folder, ARMED_FILE));
