import { Command } from 'commander';
import { inLittleSpace } from '../io/new-space.ts';
import { exitCodeTable } from './render/exit-codes.ts';
import type { Streams } from './render/screen.ts';
import { type Act, DEFAULT_CONFIG, type GlobalFlags, type Outcome, type Shell } from './shell.ts';
import { VERBS } from './verbs.ts';

/** Runs a verb with the parsed global flags. */
export type Perform = (flags: GlobalFlags, verb: (shell: Shell) => Promise<Outcome>) => Promise<void>;

export interface ProgramOptions {
  readonly version: string;
  readonly streams: Streams;
  /** Hides commander's error lines, because the JSON object has them. */
  readonly json: boolean;
}

/** The command line. A verb's module is loaded when the verb is named. */
export function program({ version, streams, json }: ProgramOptions, perform: Perform): Command {
  const cli = new Command('ledgerhold')
    .description('Backup and disaster recovery for distributed-ledger nodes.')
    .version(version, '--version', 'print the version')
    .option('--config <file>', 'the network’s configuration', DEFAULT_CONFIG)
    .option('--json', 'print one JSON object, the last thing on stdout')
    .option('--quiet', 'no progress on stderr')
    .helpOption('--help', 'print this')
    .helpCommand(false)
    .configureHelp({ showGlobalOptions: true, sortSubcommands: false })
    .configureOutput({
      writeOut: (text) => void streams.stdout.write(text),
      writeErr: (text) => void (json || streams.stderr.write(text)),
      // Our own message has a remedy.
      outputError: () => {},
    })
    .addHelpText('afterAll', exitCodeTable())
    .exitOverride()
    .hook('preSubcommand', (_program, verb) => define(verb, perform));
  for (const { name, summary } of VERBS) cli.command(name).description(summary);
  return cli;
}

/** Adds a verb's arguments, options and action to its still empty command. */
export async function define(command: Command, perform: Perform): Promise<void> {
  const verb = VERBS.find(({ name }) => name === command.name());
  if (verb !== undefined) (await inLittleSpace(verb.load)).define(command, actor(perform));
}

/** Commander calls an action with the arguments one by one, then options and command. */
function actor(perform: Perform): Act {
  return <Options>(run: (shell: Shell, options: Options, args: readonly string[]) => Promise<Outcome>) =>
    async (...received: unknown[]) => {
      const command = received.at(-1) as Command;
      // Includes the options of a parent verb.
      const { config, json, quiet, ...options } = command.optsWithGlobals<Partial<GlobalFlags>>();
      const flags = { config: config ?? DEFAULT_CONFIG, json: json === true, quiet: quiet === true };
      // Commander does not know the types of options. Each verb declares them.
      await perform(flags, (shell) => run(shell, options as Options, command.args));
    };
}
