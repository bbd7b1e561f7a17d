import { type Command, CommanderError } from 'commander';
import type { VaultAccess } from '#features/shared/context.ts';
import { Interrupted, type TerminationSignal } from '#features/shared/errors/interrupted.ts';
import { runInterruptibly } from '#features/shared/transfer/interruptible.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { CliContext, CommandResult, GlobalFlags } from './command.ts';
import { type ExitCode, getExitCode } from './exit-codes.ts';
import { getCommandPath } from './help/help.ts';
import { createProgram } from './program.ts';
import { createScreen, type Screen, type Streams } from './render/screen.ts';

/** What the CLI needs from the process, so that tests can replace it. */
export interface CliDeps extends Omit<Streams, 'env'>, Pick<CliContext, 'cwd' | 'env' | 'clock' | 'convertFileTime'> {
  readonly version: string;
  /** Absent unless a person is at a terminal. */
  createAsk?(signal: AbortSignal): NonNullable<CliContext['ask']>;
  /** Sees a command's result before it is printed. */
  onResult?(result: CommandResult): void;
  /** Calls `end` on each SIGINT or SIGTERM. Returns a function that stops listening. */
  onSignal(end: (signal: TerminationSignal) => void): () => void;
}

/** How long after SIGINT or SIGTERM a message explains that the process is still waiting for running work. */
const SHUTDOWN_NOTICE_DELAY_MS = 2_000;
const STILL_ENDING =
  'Stopping: waiting for running work, a few minutes at most. Send the same signal again to end at once.';

/** Runs a command line, given without the program's name. Resolves to the exit code. Never rejects. */
export async function runCommandLine(args: readonly string[], given: CliDeps): Promise<ExitCode> {
  const deps = { ...given, log: {} };
  const abort = new AbortController();
  let reported: NodeJS.Timeout | undefined;
  const stopListening = deps.onSignal((signal) => {
    abort.abort(new Interrupted(signal));
    reported ??= setTimeout(
      () => createScreen(deps, peekGlobalFlags(args)).note(STILL_ENDING),
      SHUTDOWN_NOTICE_DELAY_MS,
    );
  });
  try {
    return await runInterruptibly(abort.signal, () => executeCommand(args, deps, abort.signal));
  } finally {
    clearTimeout(reported);
    stopListening();
  }
}

async function executeCommand(args: readonly string[], deps: CliDeps, signal: AbortSignal): Promise<ExitCode> {
  let flags = peekGlobalFlags(args);
  let result: CommandResult | undefined;
  const parser: Command = createProgram(
    { version: deps.version, streams: deps, json: flags.json },
    async (parsed, handler) => {
      flags = parsed;
      if (parsed.stack !== undefined) {
        const { fetchStackConfig } = await import('#features/shared/aws/stack-config.ts');
        flags = { ...parsed, config: await fetchStackConfig(parsed.stack, deps) };
      }
      const ask = flags.json ? undefined : deps.createAsk?.(signal);
      const cli = createCliContext(deps, flags, signal);
      await warnOfAddresses(cli, findRunningCommand(parser));
      try {
        result = await handler({ ...cli, ...(ask && { ask }) });
      } catch (error) {
        await explainMissingBackups(cli, parser, getExitCode(error));
        throw error;
      }
      await explainMissingBackups(cli, parser, result.exit);
    },
  );
  try {
    await parser.parseAsync(rewriteHelpCommand(args), { from: 'user' });
  } catch (error) {
    return reportFailure(error, parser, createScreen(deps, flags), signal);
  }
  if (result === undefined) return 0;
  deps.onResult?.(result);
  createScreen(deps, flags).result(result);
  return result.exit;
}

/** Many commands take the address of a vault, under several options, and open it more than once. */
async function warnOfAddresses(cli: CliContext, command: Command): Promise<void> {
  const values: unknown[] = [...command.args, ...Object.values(command.optsWithGlobals()).flat()];
  const addresses = values.filter((value) => typeof value === 'string').filter((text) => /^\w+:.*\?/.test(text));
  if (addresses.length === 0) return;

  const { listAddressWarnings } = await import('#features/shared/advice/addresses.ts');
  const warnings = addresses.flatMap((address) => listAddressWarnings(address, cli.clock.now()));
  for (const warning of new Set(warnings)) cli.warn(warning);
}

/** The commands that read backups, and the exit codes with which they may have missed one. */
const READING_COMMANDS = ['verify', 'restore', 'show', 'list', 'init'];
const MISSING_EXIT_CODES: readonly ExitCode[] = [1, 2, 3, 5];

/** Each command has its own message about a missing backup, so the search for hidden versions follows all of them. */
async function explainMissingBackups(cli: CliContext, parser: Command, exit: ExitCode): Promise<void> {
  const [name = ''] = parser.args;
  if (!READING_COMMANDS.includes(name) || !(name === 'list' ? exit < 4 : MISSING_EXIT_CODES.includes(exit))) return;
  const access = findRunningCommand(parser).optsWithGlobals<VaultAccess>();
  if (name === 'init' && access.vault === undefined) return;
  await (await import('./hidden-backups.ts')).warnOfHiddenBackups(cli, access, exit !== 0);
}

function findRunningCommand(command: Command): Command {
  const child = command.commands.find((each) => each.name() === command.args[0]);
  return child === undefined ? command : findRunningCommand(child);
}

/** Reads `--json` and `--quiet` before parsing, because they also decide how usage errors are printed. */
const peekGlobalFlags = (args: readonly string[]): GlobalFlags => ({
  config: '',
  json: args.includes('--json'),
  quiet: args.includes('--quiet'),
});

/** Rewrites `help backup` to `backup --help`. */
const rewriteHelpCommand = ([first, ...rest]: readonly string[]): string[] =>
  first === 'help' ? [...rest, '--help'] : [...(first === undefined ? [] : [first]), ...rest];

function reportFailure(error: unknown, parser: Command, { failure }: Screen, signal: AbortSignal): ExitCode {
  // Commander also throws for help and version.
  if (error instanceof CommanderError && error.exitCode === 0) return 0;
  const reported = toReportedError(error, parser, signal);
  const exit = getExitCode(reported);
  failure(reported, exit);
  return exit;
}

function toReportedError(error: unknown, parser: Command, signal: AbortSignal): unknown {
  // After an interruption, any error is its consequence.
  if (signal.aborted) return signal.reason;
  if (!(error instanceof CommanderError)) return error;
  if (error.code === 'commander.help') return new UsageError('no command was given', 'Name one of the commands above.');
  const command = `ledgerhold ${getCommandPath(findRunningCommand(parser))}`.trim();
  return new UsageError(
    error.message
      .replace(/^error: /, '')
      .replace(/\s*\n\s*/g, ' ')
      .replace(/ is invalid\. (?=[a-z])/, ' is invalid: '),
    `See \`${command} --help\`.`,
  );
}

function createCliContext(
  { cwd, env, clock, convertFileTime, stdout, stderr, log = {} }: CliDeps,
  flags: GlobalFlags,
  signal: AbortSignal,
): CliContext {
  const { result: _result, failure: _failure, ...screen } = createScreen({ stdout, stderr, env, log }, flags);
  const setLogFormat: CliContext['setLogFormat'] = (format) => void (log.format = format);
  return { flags, cwd, env, clock, convertFileTime, signal, setLogFormat, ...screen };
}
