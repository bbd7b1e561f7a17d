import type { Command } from 'commander';
import { installPostgres } from '#features/setup/install-postgres.ts';
import { PostgresInstallJson } from '#features/setup/json.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { formatPostgresInstall } from '../render/setup.ts';

export function define(command: Command, act: HandlerFactory): void {
  command
    .command('install')
    .description('download server and client programs for this user, from conda-forge or CONDA_CHANNEL_ALIAS')
    .argument('<version...>', 'major versions, such as 16: those of the servers that are backed up')
    .action(act(runInstall));
}

async function runInstall(cli: CliContext, _: object, versions: readonly string[]): Promise<CommandResult> {
  const result = await installPostgres(createBaseContext(cli), versions);
  const text = formatPostgresInstall(result);
  return { exit: 0, code: 'INSTALLED', data: { installed: result.installed }, schema: PostgresInstallJson, text };
}
