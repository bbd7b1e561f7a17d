import { spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import type { NodeReport } from '../ports.ts';
import { createLastPluginCheck } from './last-plugin.ts';
import { supervise, type Worker } from './supervisor.ts';

const WORKER = 'worker';
/** After it, for a worker that follows one which has answered. */
const COMPARED = 'compared';

/**
 * What lightningd starts, in the folder of its network, and speaks with over stdin and stdout. Resolves to the exit code.
 * Everything else is in a second process, which may fail without ending lightningd.
 */
export async function main([role, state]: readonly string[]): Promise<number> {
  if (role === WORKER) {
    ignoreSignals();
    const [{ work }, { openReplica, spoolPlace }, { Spooling }, { readDatabaseVars }] = await Promise.all([
      import('./worker.ts'),
      import('./open-replica.ts'),
      import('./spooling.ts'),
      import('../database-vars.ts'),
    ]);
    const folder = process.cwd();
    const spooling = new Spooling(() => spoolPlace(folder), state === COMPARED);
    const open = (report: NodeReport) => openReplica(folder, spooling, report);
    const readNodeId = () => readDatabaseVars('lightningd.sqlite3')?.nodeId;
    await work({ input: process.stdin, output: process.stdout, open, readNodeId, pause, spooling });
    return 0;
  }
  // A lightningd with `--developer` passes that on to its plugins.
  if ((role !== undefined && role !== '--developer') || process.stdin.isTTY) {
    process.stderr.write(
      'lightningd starts this program. `ledgerhold lightning setup` prints the line for its config.\n',
    );
    return 2;
  }
  ignoreSignals();
  const isLastPlugin = createLastPluginCheck();
  await supervise({ input: process.stdin, output: process.stdout, startWorker, pause, isLastPlugin });
  return 0;
}

/** lightningd commits for up to 30 s after the end of its plugin. So both processes end only when their input does. */
function ignoreSignals(): void {
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => {});
}

function startWorker(isCompared: boolean): Worker {
  const [, script = ''] = process.argv;
  const words = [
    ...process.execArgv,
    '--disable-warning=ExperimentalWarning',
    script,
    WORKER,
    ...(isCompared ? [COMPARED] : []),
  ];
  const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'inherit'] });
  const { promise: ended, resolve } = Promise.withResolvers<string>();
  child.once('error', (error) => resolve(error.message));
  // Unlike `exit`, this comes after everything that it said.
  child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
  return { input: child.stdin, output: child.stdout, ended, kill: () => void child.kill('SIGKILL') };
}
