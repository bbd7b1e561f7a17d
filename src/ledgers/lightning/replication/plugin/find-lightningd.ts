import { readFileSync, readlinkSync } from 'node:fs';
import { tryOrUndefined } from '#core/errors.ts';

/** lightningd sets this variable while it runs, so its plugins start with it, and lightningd itself does not. */
const PLUGIN_VARIABLE = 'LIGHTNINGD_PLUGIN';

/** Finds the lightningd that has started this process, also through a wrapper script. Undefined if none has. */
export function findParentLightningd(): number | undefined {
  // A name proves little: the program may be renamed, and its start script may be named `lightningd`.
  // But unlike lightningd, a wrapper of the plugin has the same input as this process.
  const ownInput = readInputLink(process.pid);
  const ancestors = listAncestors().filter((pid) => ownInput === undefined || readInputLink(pid) !== ownInput);

  const [nearest] = ancestors;
  const named = ancestors.find((pid) => readProcessFile(pid, 'comm')?.startsWith('lightningd'));
  if (nearest === undefined || process.env[PLUGIN_VARIABLE] !== '1') return named;

  // A wrapper that passes our input through a pipe of its own has another input, too.
  return mayBePlugin(nearest) ? (named ?? nearest) : nearest;
}

/** Tells a process from a later one with the same id. Empty without `/proc`. */
export function readStartTime(pid: number): string {
  const stat = readProcessFile(pid, 'stat') ?? '';
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? '';
}

function listAncestors(): number[] {
  const ancestors: number[] = [];
  for (let pid = process.ppid; pid > 0; pid = readParentId(pid)) ancestors.push(pid);
  return ancestors;
}

/** `environ` has the variables that a process was started with. That of `sudo` cannot be read. */
const mayBePlugin = (pid: number): boolean =>
  readProcessFile(pid, 'environ')?.split('\0').includes(`${PLUGIN_VARIABLE}=1`) ?? true;

const readProcessFile = (pid: number, name: string): string | undefined =>
  tryOrUndefined(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'));

const readParentId = (pid: number): number =>
  Number(/^PPid:\s*(\d+)/m.exec(readProcessFile(pid, 'status') ?? '')?.[1] ?? 0);

const readInputLink = (pid: number): string | undefined => tryOrUndefined(() => readlinkSync(`/proc/${pid}/fd/0`));
