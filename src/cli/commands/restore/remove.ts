import type { Command } from 'commander';
import { RemoveJson, removeLeftovers } from '../../../features/restore/remove.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { renderRemoved } from '../../render/restore/left-databases.ts';

export function defineRemove(command: Command, act: HandlerFactory): void {
  command
    .command('remove')
    .description('remove databases that restores have left, as `status` lists them')
    .argument('<database...>', 'their names')
    .action(act(runRemove));
}

async function runRemove(cli: CliContext, _flags: object, databases: readonly string[]): Promise<CommandResult> {
  const result = await removeLeftovers(await loadContext(cli), { databases });
  return { exit: 0, code: 'REMOVED', data: result, schema: RemoveJson, text: renderRemoved(result) };
}
