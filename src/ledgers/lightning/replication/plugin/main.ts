import { spawn } from 'node:child_process';
import { readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { tryOrUndefined } from '#core/errors.ts';
import type { NodeReport } from '../ports.ts';
import { findParentLightningd } from './find-lightningd.ts';
import {
  GUARD_REMEDY,
  GUARD_RISK,
  isRecordedAsArmed,
  recordArmed,
  UNPLANNED_END,
  writeGuardProblems,
} from './guard-problems.ts';
import { armGuards, type Guards } from './guards.ts';
import { createHangGuard, sendHeartbeats } from './hang-guard.ts';
import { createLastPluginCheck, isParentUp } from './last-plugin.ts';
import { serializeLogMessage } from './messages.ts';
import { superviseWorker, type Worker } from './supervisor.ts';

const WORKER = 'worker';
/** Second argument for a restarted worker whose predecessor already had a write acknowledged. */
const WRITE_ACCEPTED_ARG = 'compared';
/** How long lightningd gets to log why the plugin has given up, before the guards end it. */
const LAST_MESSAGE_MS = 1000;

/**
 * The plugin's entry point. lightningd starts it in its network folder and talks to it over stdin and stdout. The work
 * is done in a child process, which can fail without stopping lightningd. A thread would be smaller, but a native crash
 * or a kill for lack of memory would end the plugin with it. Resolves to the exit code.
 */
export async function main([role, state]: readonly string[]): Promise<number> {
  if (role === WORKER) {
    ignoreTerminationSignals();
    sendHeartbeats(process.stdout);
    const [
      { serveDbWriteRequests },
      { openConfiguredReplica, readConfiguredRuneKeys, readSpoolConfig },
      { Spooling },
      { tryReadNodeId },
    ] = await Promise.all([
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
      readRuneKeys: () => readConfiguredRuneKeys(folder),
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
  return superviseWithGuards();
}

async function superviseWithGuards(): Promise<number> {
  const folder = process.cwd();
  const withHangGuard = createHangGuard();
  let guards: Guards | undefined;
  let hasWritten = false;

  const onGuardChange = (): void => {
    for (const warning of publishGuardProblems(guards)) process.stdout.write(serializeLogMessage('warn', warning));
  };

  const end = await superviseWorker({
    input: process.stdin,
    output: process.stdout,
    startWorker: (isCompared) => withHangGuard(startWorker(isCompared)),
    pause,
    release: tryOrUndefined(readRelease),
    isLastPlugin: createLastPluginCheck(),
    onStart: () => {
      // After `plugin start` or `plugin rescan`, lightningd kills a plugin that is not dynamic, and must survive that.
      if (!isParentUp()) guards ??= guardParent(onGuardChange);
    },
    onFirstWrite: () => {
      guards ??= guardParent(onGuardChange);
      hasWritten = true;

      const lastEnd = isRecordedAsArmed(folder) ? [UNPLANNED_END] : [];
      tryOrUndefined(() => recordArmed(folder, guards !== undefined));
      return [...lastEnd, ...publishGuardProblems(guards)];
    },
  });

  if (end === 'failed') {
    await pause(LAST_MESSAGE_MS);
    return 1;
  }
  await guards?.disarm();
  // The plugin of a `lightningd --help` must leave the record of a running node alone.
  if (hasWritten) tryOrUndefined(() => recordArmed(folder, false));
  return 0;
}

/** Undefined if the plugin was not started by lightningd. Throws if neither guard can be armed. */
function guardParent(onChange: () => void): Guards | undefined {
  const lightningd = findParentLightningd();
  if (lightningd === undefined) return undefined;

  const guards = armGuards(lightningd, onChange);
  if (!guards.isAnyArmed) throw new Error(`${guards.listProblems().join('; ')}. ${GUARD_RISK}. ${GUARD_REMEDY}`);
  return guards;
}

/** Leaves the problems for `lightning status` and `doctor`, and returns them for the log, which a full disk may spare. */
function publishGuardProblems(guards: Guards | undefined): string[] {
  const problems = guards?.listProblems() ?? [];
  tryOrUndefined(() => writeGuardProblems(process.cwd(), problems));
  return problems.map((problem) => `${problem}. ${GUARD_RISK}. ${GUARD_REMEDY}`);
}

/** The entry point is one folder below the package's, in the sources and in the build. */
function readRelease(): string {
  const file = join(realpathSync(process.argv[1] ?? ''), '../../package.json');
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string }).version;
}

/** A supervisor signals every process of the node, and a stopping lightningd still commits. So both wait for its end. */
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
