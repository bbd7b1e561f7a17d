import { type Command } from 'commander';
import { type AwaitDedupFlags, restoreAwaitDedup } from '../../../features/restore/await-dedup.ts';
import { TOLERANCE_OPTION } from '../../../features/restore/plan/tolerance.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineAwaitDedup(command: Command, act: HandlerFactory): void {
  command
    .command('await-dedup')
    .description('wait until a restored Canton participant knows again which commands it has had')
    .option('--stopped <time>', 'when the old participant was stopped, such as 2026-11-21T08:00; default: now')
    .option(...TOLERANCE_OPTION)
    .action(act<AwaitDedupFlags>(restoreAwaitDedup));
}
