import type { Command } from 'commander';
import type * as z from 'zod';
import type { Clock, ConvertFileTime, Progress } from '#core/ports.ts';
import type { Ask } from '#features/setup/discover/discovery.ts';
import type { ExitCode } from './exit-codes.ts';

/** Everything outside the process that a command may use. */
export interface CliContext {
  readonly flags: GlobalFlags;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  readonly convertFileTime?: ConvertFileTime | undefined;
  /** Aborts on Ctrl-C or SIGTERM. The command then stops its work cleanly and rejects. */
  readonly signal: AbortSignal;
  /** Writes a line of progress to stderr, except with `--quiet`. */
  note(line: string): void;
  /** Writes a warning to stderr, also with `--quiet`. */
  warn(line: string): void;
  readonly renderAdvice: RenderAdvice;
  /** Asks the person at the terminal. Absent without one, and with `--json`. */
  readonly ask?: Ask;
  /** Formats all later lines on stderr, including a failure of the command. */
  setLogFormat(format: LogFormat): void;
  /** Replaces the whole screen on stdout. Resolves to false if stdout is closed. */
  redraw(lines: readonly string[], terminal?: TerminalView): Promise<boolean>;
  /** Writes data to stdout, and resolves when more can follow. Undefined if stdout is a terminal. */
  readonly writeData?: ((bytes: Uint8Array) => Promise<void>) | undefined;
  /** Shows the progress of several tasks: bars on a terminal, else lines. */
  progress(names: readonly string[]): Promise<ProgressView>;
}

/** Makes one line of a log for programs. `fields` describe a failure. */
export type LogFormat = (level: 'info' | 'warn' | 'error', message: string, fields?: object) => string;

/** The environment variable that names the config if `--config` does not. */
export const CONFIG_VARIABLE = 'LEDGERHOLD_CONFIG';

/** The config file that is read from the working directory unless another is named. */
export const DEFAULT_CONFIG = 'ledgerhold.yaml';

export interface GlobalFlags {
  /** The path of the config; default: `DEFAULT_CONFIG`. */
  readonly config: string;
  /** The stack from which `config` was fetched. */
  readonly stack?: string;
  /** The name of the command, unless it only tests or reads. A config for a rehearsal refuses it. */
  readonly changingCommand?: string;
  /** The command records who runs it, or counts approvals, so on AWS it first asks STS. */
  readonly namesActor?: boolean;
  readonly json: boolean;
  readonly quiet: boolean;
  readonly verbose?: boolean;
}

/** The result of a command. `src/cli/render/screen.ts` prints it. */
export interface CommandResult {
  readonly exit: ExitCode;
  /** One word for programs, such as `SEALED`. */
  readonly code: string;
  /** The fields of the JSON object, next to `ok` and `code`. */
  readonly data: Readonly<Record<string, unknown>>;
  /** The schema of `data`. Tests check every result against it. */
  readonly schema: z.ZodType;
  /** The lines for a person, on stdout. The verdict comes first. */
  readonly text: readonly string[];
  /** Replaces `text` on a terminal. */
  readonly terminal?: TerminalView;
  /** Printed after `text`, with `--verbose`. */
  readonly details?: readonly string[];
  /** The text is for programs, so its lines are never cut. */
  readonly isDocument?: boolean;
}

export interface Span {
  readonly text: string;
  readonly style?: 'red' | 'yellow' | 'green' | 'dim';
}

/** The screen wraps and colors a string. A line of spans is already laid out. */
export type TerminalLine = string | readonly Span[];

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

export type TerminalView = (size: TerminalSize) => readonly TerminalLine[];

/** Makes an action for commander: `.action(act<Options>(async (cli, options, args) => …))`. */
export type HandlerFactory = <Options = object>(
  run: (cli: CliContext, options: Options, args: readonly string[]) => Promise<CommandResult>,
) => (...received: unknown[]) => Promise<void>;

/** A file in `src/cli/commands`. Adds a command's arguments, options, actions and subcommands. */
export interface CommandModule {
  define(command: Command, act: HandlerFactory): void;
}

/**
 * Writes advice for the reader of this command line. Advice is a remedy, or another of our own sentences that can name a
 * command or a page of the manual. It is written for any setup, also when a Lambda stores it. Never pass it data.
 */
export type RenderAdvice = (advice: string) => string;

export interface ShownProgress extends Progress {
  /** Replaces the estimate from the bytes, if these are not all of the work. */
  readonly secondsLeft?: number | undefined;
}

/** Live progress of several named tasks. */
export interface ProgressView {
  begin(name: string): void;
  update(name: string, progress: ShownProgress, rate?: number): void;
  end(name: string, result: string): void;
  fail(name: string, why: string): void;
  /** Ends the view. */
  close(): Promise<void>;
}

export interface CommandEntry {
  readonly name: string;
  readonly summary: string;
  /** Called only when the command is run, so that `--help` is fast. */
  readonly load: () => Promise<CommandModule>;
}
