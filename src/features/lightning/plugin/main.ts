import { spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import type { NodeReport } from '../ports.ts';
import { createLastPluginCheck } from './last-plugin.ts';
import { superviseWorker, type Worker } from './supervisor.ts';

const WORKER = 'worker';
/** Second argument for a restarted worker whose predecessor already had a write acknowledged. */
const WRITE_ACCEPTED_ARG = 'compared';
/**
 * The plugin's entry point. lightningd starts it in its network folder and talks to it over stdin and stdout. The work
 * is done in a child process, which can fail without stopping lightningd. A thread would be smaller, but a native crash
 * or a kill for lack of memory would end the plugin with it. Resolves to the exit code.
 */
export async function main([role, state]: readonly string[]): Promise<number> {
  if (role === WORKER) {
    ignoreTerminationSignals();
    const [{ serveDbWriteRequests }, { openConfiguredReplica, readSpoolConfig }, { Spooling }, { tryReadNodeId }] =
      await Promise.all([
        import('./worker.ts'),
        import('./open-replica.ts'),
        import('./spooling.ts'),
        import('../database-vars.ts'),
      ]);
    const folder = process.cwd();
    const spooling = new Spooling(() => readSpoolConfig(folder), state === WRITE_ACCEPTED_ARG);
    const connectToReplica = (report: NodeReport) => openConfiguredReplica(folder, spooling, report);
    const readNodeId = () => tryReadNodeId('lightningd.sqlite3');
    await serveDbWriteRequests({
      input: process.stdin,
      output: process.stdout,
      open: connectToReplica,
      readNodeId,
      pause,
      spooling,
    });
    return 0;
  }
  // A lightningd with `--developer` passes that on to its plugins.
  if ((role !== undefined && role !== '--developer') || process.stdin.isTTY) {
    process.stderr.write(
      'lightningd starts this program. `ledgerhold lightning setup` prints the line for its config.\n',
    );
    return 2;
  }
  ignoreTerminationSignals();
  const isLastPlugin = createLastPluginCheck();
  await superviseWorker({ input: process.stdin, output: process.stdout, startWorker, pause, isLastPlugin });
  return 0;
}

/** lightningd keeps committing for up to 30 s after its plugin exits, so both processes exit only when stdin ends. */
function ignoreTerminationSignals(): void {
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => {});
}

function startWorker(hasReplicaAcceptedWrite: boolean): Worker {
  const [, script = ''] = process.argv;
  const argv = [
    ...process.execArgv,
    '--disable-warning=ExperimentalWarning',
    script,
    WORKER,
    ...(hasReplicaAcceptedWrite ? [WRITE_ACCEPTED_ARG] : []),
  ];
  const child = spawn(process.execPath, argv, { stdio: ['pipe', 'pipe', 'inherit'] });
  const { promise: ended, resolve } = Promise.withResolvers<string>();
  child.once('error', (error) => resolve(error.message));
  // Unlike `exit`, `close` fires after all of the child's output has been read.
  child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
  return { input: child.stdin, output: child.stdout, ended, kill: () => void child.kill('SIGKILL') };
}
