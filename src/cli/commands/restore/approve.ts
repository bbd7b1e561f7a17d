import { type Command } from 'commander';
import { type ApproveFlags, restoreApprove } from '../../../features/restore/approve.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineApprove(command: Command, act: HandlerFactory): void {
  command
    .command('approve')
    .description('agree to a plan that somebody else will apply, if `restore.people` of the config wants that')
    .argument('<plan>', 'the file that `restore plan` wrote')
    .action(act<ApproveFlags>(restoreApprove));
}
