import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { constants, openSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { getErrorMessage, tryOrUndefined } from '#core/errors.ts';

/*
 * When lightningd sees the end of a plugin's output, it removes the plugin's hooks, and commits without them until its
 * other plugins have exited. A restore would then install a revoked state. Two guards end lightningd before that.
 */

export interface Guards {
  /** Why a guard is not armed, one sentence each. */
  readonly problems: readonly string[];
  readonly isAnyArmed: boolean;
  /** Lets this process exit without ending lightningd. */
  disarm(): Promise<void>;
}

type Disarm = () => void | Promise<void>;

/** Finds the lightningd that has started this process, also through a wrapper script. Undefined if none has. */
export function findParentLightningd(): number | undefined {
  const ancestors: number[] = [];
  for (let pid = process.ppid; pid > 0; pid = readParentId(pid)) ancestors.push(pid);

  const named = ancestors.find((pid) => readProcessFile(pid, 'comm') === 'lightningd\n');
  if (named !== undefined || process.env['LIGHTNINGD_PLUGIN'] !== '1') return named;

  // The program was renamed. Unlike lightningd, a wrapper script has the same input as this process.
  const ownInput = readInputLink(process.pid);
  return ancestors.find((pid) => ownInput === undefined || readInputLink(pid) !== ownInput);
}

const readProcessFile = (pid: number, name: string): string =>
  tryOrUndefined(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? '';

const readParentId = (pid: number): number => Number(/^PPid:\s*(\d+)/m.exec(readProcessFile(pid, 'status'))?.[1] ?? 0);

const readInputLink = (pid: number): string | undefined => tryOrUndefined(() => readlinkSync(`/proc/${pid}/fd/0`));

const GUARDS = [
  { arm: startKeeper, failure: 'the plugin’s keeper, which needs /bin/sh, is not running' },
  { arm: armTripwire, failure: 'the plugin’s tripwire, which needs Linux, `perl` and `mkfifo`, is not armed' },
] as const;

/** From now on, the end of this process also ends lightningd. */
export function armGuards(lightningd: number): Guards {
  const armed: Disarm[] = [];
  const problems: string[] = [];
  for (const { arm, failure } of GUARDS) {
    try {
      armed.push(arm(lightningd));
    } catch (error) {
      problems.push(`${failure}: ${getErrorMessage(error)}`);
    }
  }

  const disarm = async (): Promise<void> => {
    for (const disarmOne of armed) await disarmOne();
  };
  return { problems, isAnyArmed: armed.length > 0, disarm };
}

/** Process 1 of a container ignores SIGKILL from inside, but lightningd then exits at once on SIGTERM. */
const KEEPER_SCRIPT =
  'trap "" HUP INT QUIT TERM; read goodbye && exit; kill -KILL $0; kill -TERM $0; while kill -0 $0; do sleep 0.1; done';

/**
 * The keeper is a shell that shares our pipes, so lightningd sees no end of them, and its next write waits. If we exit
 * without a goodbye, it kills lightningd. It cannot help if it is killed together with us.
 */
function startKeeper(lightningd: number): Disarm {
  let isDisarmed = false;
  const start = (): ChildProcess => {
    // Our output must not be its descriptor 1, or `createLastPluginCheck` would take it for another plugin.
    const shell = spawn('/bin/sh', ['-c', KEEPER_SCRIPT, String(lightningd)], {
      stdio: ['pipe', 'ignore', 'ignore', 0, 1],
    });
    shell.on('error', () => {});
    shell.stdin?.on('error', () => {});
    shell.once('exit', (_, signal) => {
      if (signal !== null && !isDisarmed) keeper = start();
    });
    return shell;
  };

  let keeper = start();
  if (keeper.pid === undefined) throw new Error('the shell cannot be started');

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
