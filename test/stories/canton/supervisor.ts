import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

/** systemd's default. */
const RESTART_MS = 100;

export interface Supervisor {
  /** Does not wait for the program to be ready. */
  start(): Promise<void>;
  /** With SIGTERM, as systemd does. */
  stop(): Promise<void>;
  /** As a lost machine does: the program is not started again. */
  kill(): Promise<void>;
  isRunning(): boolean;
  /** How often the program has ended by itself. */
  readonly crashes: number;
  assertNoCrashSince(crashes: number): void;
}

/** Keeps a program running, like a unit with `Restart=always`. */
export function createSupervisor(program: string, args: readonly string[], cwd: string): Supervisor {
  let child: ChildProcess | undefined;
  let isWanted = false;
  let supervising = Promise.resolve();
  let crashes = 0;
  let output = '';
  const remember = (text: unknown) => {
    output = `${output}${String(text)}`.slice(-4000);
  };
  async function supervise(): Promise<void> {
    while (isWanted) {
      child = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
      for (const stream of [child.stdout, child.stderr]) stream?.on('data', remember);
      await once(child, 'close');
      child = undefined;
      if (isWanted) crashes += 1;
      await sleep(RESTART_MS);
    }
  }
  async function end(signal: NodeJS.Signals): Promise<void> {
    isWanted = false;
    child?.kill(signal);
    await supervising;
  }
  return {
    async start() {
      if (isWanted) return;
      isWanted = true;
      supervising = supervise();
    },
    stop: () => end('SIGTERM'),
    kill: () => end('SIGKILL'),
    isRunning: () => child !== undefined,
    get crashes() {
      return crashes;
    },
    assertNoCrashSince(earlier) {
      if (crashes > earlier) throw new Error(`${program} has crashed:\n${output}`);
    },
  };
}
