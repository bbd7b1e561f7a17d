import type { Command } from 'commander';
import { dropNamedLeftoverDatabases, RemoveJson } from '../../../features/restore/remove.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatRemovedDatabases } from '../../render/restore/leftover-databases.ts';

export function defineRemoveLeftoversCommand(command: Command, act: HandlerFactory): void {
  command
    .command('remove')
    .description('remove databases that restores have left, as `status` lists them')
    .argument('<database...>', 'their names')
    .action(act(runRemoveLeftoverDatabases));
}

async function runRemoveLeftoverDatabases(
  cli: CliContext,
  _flags: object,
  databases: readonly string[],
): Promise<CommandResult> {
  const result = await dropNamedLeftoverDatabases(await loadContext(cli), { databases });
  return { exit: 0, code: 'REMOVED', data: result, schema: RemoveJson, text: formatRemovedDatabases(result) };
}
