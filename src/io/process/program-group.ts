import { memoizeFirstCall } from '../async/memoize.ts';
import { waitAtMost } from '../async/time-limit.ts';
import { killGroup, spawnDetached } from './child.ts';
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

/** Only the tail of the output is retained, because the last lines say what failed. */
const MAX_OUTPUT_CHARS = 2000;

export function startProgramGroup(argv: readonly string[], cwd: string, env: NodeJS.ProcessEnv): ProgramGroup {
  const child = spawnDetached(wrapInStdinWatchdogShell(argv, { signal: 'TERM', target: 'group' }), { cwd, env });
  let outputTail = '';
  for (const output of [child.stdout, child.stderr]) {
    output?.setEncoding('utf8').on('data', (text: string) => {
      outputTail = (outputTail + text).slice(-MAX_OUTPUT_CHARS);
    });
  }
  const end = Promise.withResolvers<number | NodeJS.Signals>();
  child.once('exit', (status, signal) => end.resolve(status ?? signal ?? 127));
  child.once('error', () => end.resolve(127));
  const stop = memoizeFirstCall(async () => {
    child.stdin?.destroy();
    await waitAtMost(end.promise, STOP_TIMEOUT_MS);
    killGroup(child, 'SIGKILL');
    await end.promise;
    for (const output of [child.stdout, child.stderr]) output?.destroy();
  });
  return { ended: end.promise, getOutputTail: () => outputTail.trim(), stop };
}
