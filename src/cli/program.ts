import { Command, Option } from 'commander';
import { withoutV8NewSpaceGrowth } from '#io/system/new-space.ts';
import {
  type CliContext,
  CONFIG_VARIABLE,
  type CommandResult,
  DEFAULT_CONFIG,
  type GlobalFlags,
  type HandlerFactory,
} from './command.ts';
import { COMMAND_GROUPS, COMMANDS, isHarmless, OLD_COMMANDS } from './commands.ts';
import { configureHelp, getCommandPath } from './help/help.ts';
import type { Streams } from './render/screen.ts';

/** Runs a command's handler with the parsed global flags. */
export type HandlerRunner = (
  flags: GlobalFlags,
  subcommand: (context: CliContext) => Promise<CommandResult>,
) => Promise<void>;

export interface ProgramOptions {
  readonly version: string;
  readonly streams: Streams;
  /** Hides commander's error lines, because the JSON object has them. */
  readonly json: boolean;
}

/** Builds the argument parser. A command's module is loaded only when that command is run. */
export function createProgram({ version, streams, json }: ProgramOptions, runHandler: HandlerRunner): Command {
  const defaultConfig = streams.env?.[CONFIG_VARIABLE] || DEFAULT_CONFIG;
  const cli = new Command('ledgerhold')
    .description('Backup and disaster recovery for distributed-ledger nodes.')
    .version(version, '--version', 'print the version')
    .option('-c, --config <file>', `the config file; or set ${CONFIG_VARIABLE}`, defaultConfig)
    .addOption(
      new Option('--stack <name>', 'use the config of this deployment on AWS; or set LEDGERHOLD_STACK')
        .argParser((name: string, earlier: string[] | undefined) => [...new Set([...(earlier ?? []), name])])
        .conflicts('config'),
    )
    .option('--json', 'print the result as one JSON object, on the last line of stdout')
    .option('--quiet', 'do not print progress to stderr')
    .option('--verbose', 'also print the details')
    .configureOutput({
      writeOut: (text) => void streams.stdout.write(text),
      writeErr: (text) => void (json || streams.stderr.write(text)),
      // Suppresses commander's error message, because ours also has a remedy.
      outputError: () => {},
    })
    .exitOverride()
    .hook('preAction', (program, command) => {
      // The variable lets the commands of a runbook be pasted. Every other source of a config comes before it.
      const stack = streams.env?.['LEDGERHOLD_STACK'];
      const { stack: named, vault, page } = command.optsWithGlobals();
      const hasSource =
        named ?? vault ?? (streams.env?.[CONFIG_VARIABLE] || program.getOptionValueSource('config') === 'cli');
      const needsNone = !page && ['init', 'member', 'demo', 'completion', 'postgres'].includes(program.args[0] ?? '');
      if (stack && !hasSource && !needsNone) program.setOptionValue('stack', [stack]);
    })
    .hook('preSubcommand', async (program, subcommand) => {
      // A completion script needs the options of all commands.
      const needed = subcommand.name() === 'completion' ? program.commands : [subcommand];
      for (const command of needed) await loadCommand(command, runHandler);
    });
  configureHelp(cli, streams);
  for (const [heading, commands] of Object.entries(COMMAND_GROUPS))
    for (const { name, summary } of commands) cli.command(name).description(summary).helpGroup(`${heading}:`);
  for (const { name, summary } of OLD_COMMANDS) cli.command(name, { hidden: true }).description(summary);
  return cli;
}

/** Loads a command's module, and lets it add its arguments, options and action. */
export async function loadCommand(command: Command, runHandler: HandlerRunner): Promise<void> {
  const subcommand = COMMANDS.find(({ name }) => name === command.name());
  if (subcommand !== undefined)
    (await withoutV8NewSpaceGrowth(subcommand.load)).define(command, createHandlerFactory(runHandler));
  ignoreCaseOfChoices(command);
}

/** Accepts `--for Terraform` for the choice `terraform`, in this command and its subcommands. */
function ignoreCaseOfChoices(command: Command): void {
  for (const input of [...command.options, ...command.registeredArguments]) {
    const { argChoices, parseArg } = input;
    if (argChoices === undefined || parseArg === undefined) continue;
    input.parseArg = (text, previous) =>
      parseArg(argChoices.find((choice) => choice.toLowerCase() === text.toLowerCase()) ?? text, previous);
  }
  command.commands.forEach(ignoreCaseOfChoices);
}

type GlobalOptions = Partial<Omit<GlobalFlags, 'stack'>> & { readonly stack?: readonly string[] };

/** Otherwise, the commands that change something record who runs them. A dry run of a recovery counts approvals. */
const NAMES_ACTOR: Readonly<Record<string, boolean>> = {
  report: true,
  'restore run': true,
  'restore apply': true,
  backup: false,
  doctor: false,
};

/** Commander calls an action with the arguments one by one, then options and command. */
function createHandlerFactory(runHandler: HandlerRunner): HandlerFactory {
  return <Options>(run: (context: CliContext, options: Options, args: readonly string[]) => Promise<CommandResult>) =>
    async (...received: unknown[]) => {
      const command = received.at(-1) as Command;
      // Includes the options of the parent command.
      const { config, stack: stacks = [], json, quiet, verbose, ...options } = command.optsWithGlobals<GlobalOptions>();
      const path = getCommandPath(command);
      if (stacks.length > 1 && path !== 'status')
        command.error(`${path} takes one --stack, but got ${stacks.join(', ')}; only status takes several`);

      const stack = stacks.length === 1 ? stacks[0] : undefined;
      const isChanging = !isHarmless(path, options);
      const flags = {
        config: config ?? DEFAULT_CONFIG,
        json: json === true,
        quiet: quiet === true,
        verbose: verbose === true,
        ...(stack !== undefined && { stack }),
        ...(isChanging && { changingCommand: path }),
        namesActor: NAMES_ACTOR[path] ?? isChanging,
      };
      if (stack !== undefined && command.name() === 'init' && !('page' in options || 'retained' in options))
        command.error('init takes --stack only with --page or --retained');
      // Commander does not know the types of options. Each command declares them.
      const given = stacks.length > 1 ? { ...options, stacks } : options;
      await runHandler(flags, (context) => run(context, given as Options, command.args));
    };
}
