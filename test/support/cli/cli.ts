import { setTimeout as sleep } from 'node:timers/promises';
import type { ExitCode } from '#cli/exit-codes.ts';
import { type CliDeps, runCommandLine } from '#cli/run.ts';
import type { TerminationSignal } from '#features/shared/errors/interrupted.ts';
import { readTestTime, toTestTime } from '../clock.ts';
import { assertMatchesSchema } from '../json-result.ts';
import { assertAdviceNamesStack } from './stack-advice.ts';

export interface CliResult {
  readonly exit: ExitCode;
  readonly stdout: string;
  readonly stderr: string;
  /** The last line of stdout, as `--json` leaves it. */
  readonly json: () => Record<string, unknown>;
}

export interface CliOptions {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Default: `readTestTime`. The dates of files follow that clock in any case. */
  readonly now?: () => Date;
  /** Is handed what sends a signal to the command line. */
  readonly onStart?: (send: (signal: TerminationSignal) => void) => void;
  /** Answers questions, as a person at a terminal does. */
  readonly ask?: (question: string) => Promise<string>;
  /** Is handed what appears on stderr, when it does. */
  readonly onStderr?: (text: string) => void;
}

/** By folder: when the second in which its last manual backup ended is over. */
const nextBackupAt = new Map<string, number>();

/** A manual backup is named after its second, so on a fast machine the next one would count as the same. */
async function runInNewSecond<T>(cwd: string, run: () => Promise<T>): Promise<T> {
  const waitMs = (nextBackupAt.get(cwd) ?? 0) - Date.now();
  // A timer can fire a millisecond early.
  if (waitMs > 0) await sleep(Math.min(waitMs, 1000) + 5);
  const result = await run();
  nextBackupAt.set(cwd, (Math.floor(Date.now() / 1000) + 1) * 1000);
  return result;
}

/** Runs a command line in this process, and checks its result against the result's schema. */
export async function runCli(args: readonly string[], options: CliOptions): Promise<CliResult> {
  const written = { stdout: '', stderr: '' };
  const createSink = (name: 'stdout' | 'stderr') => ({
    write: (text: string, done?: () => void) => {
      written[name] += text;
      if (name === 'stderr') options.onStderr?.(text);
      done?.();
    },
  });
  const { ask } = options;
  const fixture: CliDeps = {
    ...(ask && { createAsk: () => ask }),
    version: '0.0.0-test',
    cwd: options.cwd,
    env: options.env ?? process.env,
    clock: { now: options.now ?? readTestTime },
    convertFileTime: toTestTime,
    stdout: createSink('stdout'),
    stderr: createSink('stderr'),
    onResult: ({ schema, data }) => assertMatchesSchema(schema, data),
    onSignal: (end) => {
      options.onStart?.(end);
      return () => {};
    },
  };
  const run = () => runCommandLine(args, fixture);
  const isNamedByDefaultClock = args.includes('backup') && !args.includes('--slot') && options.now === undefined;
  const exit = await (isNamedByDefaultClock ? runInNewSecond(options.cwd, run) : run());
  assertAdviceNamesStack(args, written);
  return { exit, ...written, json: () => JSON.parse(written.stdout.trimEnd().split('\n').at(-1) ?? '') };
}
