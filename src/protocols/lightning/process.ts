import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { tryOrUndefined } from '#core/errors.ts';

export interface LightningdProcess {
  readonly pid: string;
  /** Undefined if its working directory is hidden, so that it may also be another node of the same user. */
  readonly args: readonly string[] | undefined;
}

/**
 * Finds the lightningd of a network folder, also in a container, and before it has opened its socket: it makes that
 * folder its working directory. Only Linux has `/proc`.
 */
export function findLightningdProcess(folder: string): LightningdProcess | undefined {
  const tryStat = (path: string) => tryOrUndefined(() => statSync(path));
  const wanted = tryStat(folder);
  if (wanted === undefined) return undefined;

  let hidden: LightningdProcess | undefined;
  for (const pid of tryOrUndefined(() => readdirSync('/proc')) ?? []) {
    const read = (name: string) => tryOrUndefined(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? '';
    // The program may have its version in its name. The subdaemons are named `lightning_…`.
    if (!/^\d+$/.test(pid) || !read('comm').startsWith('lightningd')) continue;

    // A process that has ended has no command line.
    const [program = '', ...args] = read('cmdline').split('\0');
    if (program === '') continue;

    // A script such as `lightningd-start.sh` has such a name too, but its program is an interpreter.
    if (read('comm') !== 'lightningd\n' && !basename(program).startsWith('lightningd')) continue;

    const cwd = tryStat(`/proc/${pid}/cwd`);
    if (cwd?.dev === wanted.dev && cwd.ino === wanted.ino) return { pid, args };

    const owner = tryStat(`/proc/${pid}`);
    if (cwd === undefined && owner?.uid === wanted.uid) hidden = { pid, args: undefined };
  }
  return hidden;
}
