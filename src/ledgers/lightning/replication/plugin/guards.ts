import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { constants, openSync, rmSync } from 'node:fs';
import { getErrorMessage, tryOrUndefined } from '#core/errors.ts';
import { readStartTime } from './find-lightningd.ts';
import { GUARD_END } from './guard-problems.ts';

/*
 * When lightningd sees the end of a plugin's output, it removes the plugin's hooks, and commits without them until its
 * other plugins have exited. A restore would then install a revoked state. Two guards end lightningd before that.
 */

export interface Guards {
  /** Why a guard is not armed now, one sentence each. */
  listProblems(): string[];
  readonly isAnyArmed: boolean;
  /** Lets this process exit without ending lightningd. */
  disarm(): Promise<void>;
}

type Disarm = () => void | Promise<void>;

/** Says why a guard has failed after it was armed. Undefined: it is armed again. */
type ReportFailure = (reason: string | undefined) => void;

const GUARDS: readonly { readonly arm: (pid: number, report: ReportFailure) => Disarm; readonly failure: string }[] = [
  { arm: startKeeper, failure: 'the plugin’s keeper, which needs /bin/sh, is not running' },
  { arm: armTripwire, failure: 'the plugin’s tripwire, which needs Linux, `perl` and `mkfifo`, is not armed' },
];

/** From now on, the end of this process also ends lightningd. Calls `onChange` when the problems change later. */
export function armGuards(lightningd: number, onChange: () => void): Guards {
  const armed: Disarm[] = [];
  const reasons = new Map<string, string>();
  for (const { arm, failure } of GUARDS) {
    const report: ReportFailure = (reason) => {
      if (reasons.get(failure) === reason) return;
      if (reason === undefined) reasons.delete(failure);
      else reasons.set(failure, reason);
      onChange();
    };

    try {
      armed.push(arm(lightningd, report));
    } catch (error) {
      reasons.set(failure, getErrorMessage(error));
    }
  }

  const listProblems = () => Array.from(reasons, ([failure, reason]) => `${failure}: ${reason}`);
  const disarm = async (): Promise<void> => {
    for (const disarmOne of armed) await disarmOne();
  };
  return { listProblems, isAnyArmed: armed.length > 0, disarm };
}

/**
 * Its arguments are the id and the start time of lightningd, and a line for its log. It closes that log at once, because
 * a supervisor may wait for the log's end. Process 1 of a container ignores SIGKILL from inside, but lightningd then
 * exits at once on SIGTERM.
 */
const KEEPER_SCRIPT = `
trap "" HUP INT PIPE QUIT TERM
pid=$0 started=$1
runs() {
  [ -n "$started" ] || { kill -0 $pid; return; }
  stat=; read -r stat < /proc/$pid/stat
  set -- \${stat##*) }
  [ "\${20}" = "$started" ]
}
exec 5>&2 2>/dev/null
read goodbye && exit
echo "$2" >&5; exec 5>&-
runs || exit
kill -KILL $pid; kill -TERM $pid
while runs; do sleep 0.1; done`;

const KEEPER_RETRY_MS = 1000;

/**
 * The keeper is a shell that shares our pipes, so lightningd sees no end of them, and its next write waits. If we exit
 * without a goodbye, it kills lightningd. It cannot help if it is killed together with us.
 */
function startKeeper(lightningd: number, report: ReportFailure): Disarm {
  const args = ['-c', KEEPER_SCRIPT, String(lightningd), readStartTime(lightningd), `Ledgerhold: ${GUARD_END}.`];
  let isDisarmed = false;

  const start = (): ChildProcess => {
    // Our output must not be its descriptor 1, or `createLastPluginCheck` would take it for another plugin.
    const shell = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'inherit', 0, 1] });
    shell.on('error', () => {});
    if (shell.pid === undefined) throw new Error('the shell cannot be started');

    shell.stdin?.on('error', () => {});
    shell.once('exit', (code, signal) =>
      signal === null ? retryLater(`it has ended with exit code ${code}`) : restart(),
    );
    return shell;
  };

  const restart = (): void => {
    if (isDisarmed) return;
    try {
      keeper = start();
      report(undefined);
    } catch (error) {
      retryLater(getErrorMessage(error));
    }
  };

  const retryLater = (reason: string): void => {
    if (isDisarmed) return;
    report(reason);
    setTimeout(restart, KEEPER_RETRY_MS).unref();
  };

  let keeper = start();
  return () => {
    isDisarmed = true;
    return new Promise((resolve) => (keeper.stdin ? keeper.stdin.write('\n', () => resolve()) : resolve()));
  };
}

/** Linux's constants for `fcntl(2)`, which Node.js cannot call. */
const FCNTL = { setFlags: 4, setOwner: 8, setSignal: 10, async: 0x2000 } as const;
const SIGNAL = { kill: 9, terminate: 15 } as const;

/**
 * The tripwire is a FIFO of which only this process has both ends. When either end closes, the kernel signals
 * lightningd, so it needs no process that survives. Linux sends that signal before lightningd sees the end of our
 * output, but does not promise to.
 */
function armTripwire(lightningd: number): Disarm {
  if (process.platform !== 'linux') throw new Error(`this is ${process.platform}`);

  const ends = openUnlinkedFifo();
  const signal = lightningd === 1 ? SIGNAL.terminate : SIGNAL.kill;
  const setFlags = (flags: number): void => {
    const calls = [
      `fcntl($_, ${FCNTL.setOwner}, ${lightningd})`,
      `fcntl($_, ${FCNTL.setSignal}, ${signal})`,
      `fcntl($_, ${FCNTL.setFlags}, ${flags})`,
    ];
    runProgram('perl', ['-e', `for (*STDIN, *STDOUT) { ${calls.join(' && ')} or die "$!\\n" }`], ends);
  };

  setFlags(FCNTL.async);
  // This fails if lightningd has exited already. Otherwise a failure only cuts its stop short.
  return () => tryOrUndefined(() => setFlags(0));
}

function openUnlinkedFifo(): readonly [number, number] {
  const path = `ledgerhold-tripwire-${randomUUID()}`;
  runProgram('mkfifo', ['-m', '600', path], ['ignore', 'ignore']);
  try {
    return [openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), openSync(path, constants.O_WRONLY)];
  } finally {
    rmSync(path);
  }
}

function runProgram(program: string, args: readonly string[], stdio: readonly (number | 'ignore')[]): void {
  const { error, status, signal, stderr } = spawnSync(program, args, { stdio: [...stdio, 'pipe'], encoding: 'utf8' });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(stderr.trim() || `${program} has ended with ${signal ?? `exit code ${status}`}`);
}
