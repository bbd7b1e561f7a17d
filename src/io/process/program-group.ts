import { memoizeFirstCall } from '../async/memoize.ts';
import { keepOutputTail, killGroupAfter, spawnDetached } from './child.ts';
import { wrapInStdinWatchdogShell } from './keeper.ts';

/** A program and all its descendants. None of them outlives this process. */
export interface ProgramGroup {
  /** Its status, or the signal that ended it. Never rejects. If it could not start, the status is 127. */
  readonly ended: Promise<number | NodeJS.Signals>;
  /** The tail of the combined stdout and stderr. */
  getOutputTail(): string;
  /** Sends SIGTERM to the group, and SIGKILL to whatever remains after a minute. Idempotent. */
  stop(): Promise<void>;
}

const STOP_TIMEOUT_MS = 60_000;

export function startProgramGroup(argv: readonly string[], cwd: string, env: NodeJS.ProcessEnv): ProgramGroup {
  const child = spawnDetached(wrapInStdinWatchdogShell(argv, { signal: 'TERM', target: 'group' }), { cwd, env });
  const getOutputTail = keepOutputTail(child.stdout, child.stderr);
  const end = Promise.withResolvers<number | NodeJS.Signals>();
  child.once('exit', (status, signal) => end.resolve(status ?? signal ?? 127));
  child.once('error', () => end.resolve(127));
  const stop = memoizeFirstCall(async () => {
    child.stdin?.destroy();
    await killGroupAfter(child, end.promise, STOP_TIMEOUT_MS);
    for (const output of [child.stdout, child.stderr]) output?.destroy();
  });
  return { ended: end.promise, getOutputTail, stop };
}
