import { type Command } from 'commander';
import { type FailoverFlags, restoreFailover } from '../../../features/restore/failover.ts';
import { withFenced } from '../../../features/restore/plan/statement.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineFailover(command: Command, act: HandlerFactory): void {
  withFenced(command.command('failover'))
    .description('after the loss of a site: whether its standbys can take over without a fork, and how')
    .option(
      '--lost <part...>',
      'nodes or databases (node/component) that move; default: all whose standby the config names',
    )
    .option('--out <file>', 'the new file for the plan; default: failover-<network>-<time>.json')
    .action(act<FailoverFlags>(restoreFailover));
}
