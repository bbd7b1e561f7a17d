import { existsSync, readFileSync, statSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { basename, isAbsolute, join } from 'node:path';
import { runBestEffort, tryOrUndefined } from '#core/errors.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import type { RunningOption } from '#protocols/lightning/options.ts';
import { findLightningdProcess } from '#protocols/lightning/process.ts';

/** In the network folder. A stopped node does not show where it runs, so this keeps what the running one has shown. */
const CONTAINER_FILE = 'ledgerhold-container.txt';

const REMEDY =
  'Build an image that adds Node.js and Ledgerhold to the node’s image, and run `ledgerhold lightning setup` in it. If your platform fixes the image, only its secret and `emergency.recover` can be backed up: add `acceptLoss: [channels]` to the node’s entry.';

/**
 * Returns an error if lightningd could not start this plugin, because it runs in a container. `running` are the options
 * of the running node, if they are known.
 */
export async function findContainerProblem(
  folder: string,
  plugin: string,
  running: readonly RunningOption[] = [],
): Promise<UsageError | undefined> {
  const file = join(folder, CONTAINER_FILE);
  const record = `${hostname()}:${plugin}\n`;
  const problem = `lightningd runs in a container or sandbox that lacks ${plugin} or Node.js, and would not start with that plugin`;

  const canStart = canProcessStartPlugin(folder, plugin) ?? (hasOtherPath(folder, running) ? false : undefined);
  if (canStart !== undefined) {
    await runBestEffort(() => (canStart ? rm(file, { force: true }) : writeFile(file, record)));
    return canStart ? undefined : new UsageError(problem, REMEDY);
  }

  const recorded = await readFile(file, 'utf8').catch(ignoreMissingFile);
  return recorded === record ? new UsageError(problem, `${REMEDY} If that has changed, delete ${file}.`) : undefined;
}

/** Looks at the files as the running lightningd sees them. Undefined if it is stopped, or hidden from this user. */
function canProcessStartPlugin(folder: string, plugin: string): boolean | undefined {
  const { pid, args } = findLightningdProcess(folder) ?? {};
  if (args === undefined || !existsSync(plugin)) return undefined;

  const variables = tryOrUndefined(() => readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0'));
  if (variables === undefined) return undefined;

  const path = variables.find((each) => each.startsWith('PATH='))?.slice('PATH='.length) ?? '';
  const nodePrograms = [process.execPath, ...path.split(':').map((each) => join(each, 'node'))];
  const isVisible = (file: string) => existsSync(join(`/proc/${pid}/root`, file));
  return isVisible(plugin) && nodePrograms.some(isVisible);
}

/** Whether the node knows its folder by a path that leads elsewhere on this machine. */
function hasOtherPath(folder: string, running: readonly RunningOption[]): boolean {
  const named = running.find(({ name }) => name === 'lightning-dir')?.value;
  if (named === undefined || !isAbsolute(named)) return false;

  const { dev, ino } = statSync(folder);
  const found = [named, join(named, basename(folder))].map((path) => tryOrUndefined(() => statSync(path)));
  return !found.some((each) => each?.dev === dev && each.ino === ino);
}
