import { type Command } from 'commander';
import { type CheckFlags, restoreCheck } from '../../../features/restore/check.ts';
import { TOLERANCE_OPTION } from '../../../features/restore/plan/tolerance.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineCheck(command: Command, act: HandlerFactory): void {
  command
    .command('check')
    .description(
      'after a restore of several nodes, or a failover: compare all positions, and show what must still be waited for',
    )
    .argument('<plan>', 'the network.json that `restore plan --lost` wrote, or the file of `restore failover`')
    .option('--wait', 'until commands can be submitted again')
    .option(...TOLERANCE_OPTION)
    .action(act<CheckFlags>(restoreCheck));
}
