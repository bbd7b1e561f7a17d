import { type Command } from 'commander';
import { restoreRemove } from '../../../features/restore/remove.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineRemove(command: Command, act: HandlerFactory): void {
  command
    .command('remove')
    .description('remove databases that restores have left, as `status` lists them')
    .argument('<database...>', 'their names')
    .action(act(restoreRemove));
}
