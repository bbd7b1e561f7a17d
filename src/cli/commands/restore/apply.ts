import { type Command, Option } from 'commander';
import { CHAIN_HAZARDS } from '../../../core/restore/chain-plan.ts';
import { type ApplyFlags, restoreApply } from '../../../features/restore/apply.ts';
import { withFenced } from '../../../features/restore/plan/statement.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineApply(command: Command, act: HandlerFactory): void {
  withFenced(
    command
      .command('apply')
      .description('carry out a plan; after an interruption, run it again to continue')
      .argument('<plan>', 'the file that `restore plan` wrote'),
  )
    .option('--dry-run', 'check everything, show the steps, and change nothing')
    .option('--undo', 'undo the restore: the old databases get their names back')
    .addOption(new Option('--accept <hazard...>', 'of a chain: restore in spite of this').choices(CHAIN_HAZARDS))
    .action(act<ApplyFlags>(restoreApply));
}
