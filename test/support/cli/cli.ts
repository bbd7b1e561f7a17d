import type { ExitCode } from '../../../src/cli/exit-codes.ts';
import { type CliDeps, runCommandLine } from '../../../src/cli/run.ts';
import type { TerminationSignal } from '../../../src/features/shared/interrupted.ts';
import { assertMatchesSchema } from '../json-result.ts';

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
  readonly now?: () => Date;
  /** Is handed what sends a signal to the command line. */
  readonly onStart?: (send: (signal: TerminationSignal) => void) => void;
  /** Is handed what appears on stderr, when it does. */
  readonly onStderr?: (text: string) => void;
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
  const fixture: CliDeps = {
    version: '0.0.0-test',
    cwd: options.cwd,
    env: options.env ?? process.env,
    clock: { now: options.now ?? (() => new Date()) },
    stdout: createSink('stdout'),
    stderr: createSink('stderr'),
    onResult: ({ schema, data }) => assertMatchesSchema(schema, data),
    onSignal: (end) => {
      options.onStart?.(end);
      return () => {};
    },
  };
  const exit = await runCommandLine(args, fixture);
  return { exit, ...written, json: () => JSON.parse(written.stdout.trimEnd().split('\n').at(-1) ?? '') };
}
