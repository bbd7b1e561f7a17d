import { type Command } from 'commander';
import { restoreUsers, type UsersFlags } from '../../../features/restore/users.ts';
import type { HandlerFactory } from '../../command.ts';

export function defineUsers(command: Command, act: HandlerFactory): void {
  command
    .command('users')
    .description('create the users, rights and parties that a restored Canton participant lacks; changes no others')
    .option('--dry-run', 'compare, and change nothing')
    .option('--caught-up', 'before Canton 3.6: your word that it has caught up, so that parties are created too')
    .action(act<UsersFlags>(restoreUsers));
}
