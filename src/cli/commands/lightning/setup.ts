import { type Command, InvalidArgumentError, Option } from 'commander';
import { installPlugin } from '../../../features/lightning/use-cases/install.ts';
import { PluginSetupJson, toPluginSetupJson } from '../../../features/lightning/use-cases/json.ts';
import { type PluginSetupRequest, setUpPlugin } from '../../../features/lightning/use-cases/setup.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatSetupNextSteps } from '../../render/lightning/results.ts';
import { LIGHTNINGD_ARGUMENTS, parseWholeSeconds } from './options.ts';

type Flags = Omit<PluginSetupRequest, 'args'>;

export function defineSetup(command: Command, act: HandlerFactory): void {
  command
    .description('create this node’s key and the plugin’s settings, and print the remaining steps')
    .option('--node <name>', 'the name under which the replica stores this node (default: lightning)')
    .option('--replica <host:port=pin>', 'the replica’s address and pin, as it prints them', parseReplicaOption)
    .option(
      '--alone-after <seconds>',
      'how long the node waits for an unreachable replica before it continues alone (default: 0, always wait)',
      parseWholeSeconds,
    )
    .option(
      '--install',
      'with lightningd stopped: also send its database, add the plugin to its config, and check both',
    )
    .addOption(new Option('--stop', 'like --install, but stop lightningd first').implies({ install: true }))
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runPluginSetup));
}

async function runPluginSetup(cli: CliContext, flags: Flags, args: readonly string[]): Promise<CommandResult> {
  const setup = await (flags.install === true ? installPlugin : setUpPlugin)(createBaseContext(cli), {
    ...flags,
    args,
  });
  return {
    exit: 0,
    code: 'WRITTEN',
    data: toPluginSetupJson(setup),
    schema: PluginSetupJson,
    text: formatSetupNextSteps(setup),
  };
}

function parseReplicaOption(text: string, previous: Flags['replica']): Flags['replica'] {
  if (previous !== undefined) throw new InvalidArgumentError('a node has one replica, so give it once.');
  const [, host = '', port, pin = ''] = /^\[?(.+?)\]?:(\d{1,5})=([0-9a-f]{64})$/i.exec(text) ?? [];
  if (host === '') throw new InvalidArgumentError('it must be HOST:PORT=PIN, as the replica prints it.');
  return { host, port: Number(port), pin: pin.toLowerCase() };
}
