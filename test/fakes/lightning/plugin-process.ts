import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Worker } from '#ledgers/lightning/replication/plugin/supervisor.ts';

/** The plugin executable that lightningd starts. */
export const PLUGIN: string = join(import.meta.dirname, '../../../bin/lightning-plugin.ts');

export const listChildProcesses = (pid: number): number[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number);

export interface PluginProcess extends Worker {
  readonly process: ChildProcess;
  /** The process that talks to the replica. Undefined while there is none. */
  workerId(): Promise<number | undefined>;
}

/** The plugin as a process, started as lightningd does: without arguments, in the folder of its network. */
export function startPlugin(folder: string): PluginProcess {
  const child = spawn(process.execPath, [PLUGIN], { cwd: folder, stdio: ['pipe', 'pipe', 'inherit'] });
  const { promise: ended, resolve } = Promise.withResolvers<string>();
  child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
  const workerId = async () => {
    const children = await readFile(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').catch(() => '');
    return children === '' ? undefined : Number.parseInt(children, 10);
  };
  return {
    workerId,
    process: child,
    input: child.stdin,
    output: child.stdout,
    ended,
    kill: () => void child.kill('SIGKILL'),
  };
}
