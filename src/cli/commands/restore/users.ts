import type { Command } from 'commander';
import {
  RestoredUsersJson,
  type RestoreUsersRequest,
  restoreUsers,
  toRestoredUsersJson,
} from '../../../features/restore/ledgers/canton/users.ts';
import { assertSetBelongsToNode } from '../../../features/restore/survey/choose-set.ts';
import type { VaultAccess } from '../../../features/shared/context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatRestoredUsers } from '../../render/restore/users.ts';

export function defineRestoreUsersCommand(command: Command, act: HandlerFactory): void {
  command
    .command('users')
    .description('create the users, rights and parties that a restored Canton participant lacks; changes no others')
    .option('--dry-run', 'compare, and change nothing')
    .option('--caught-up', 'before Canton 3.6: confirm that it has caught up, so that parties are created too')
    .action(act(runRestoreUsers));
}

async function runRestoreUsers(cli: CliContext, flags: RestoreUsersRequest & VaultAccess): Promise<CommandResult> {
  assertSetBelongsToNode(flags.node, flags.set);
  const result = await restoreUsers(await loadContext(cli, flags), flags);
  const exit = result.status === 'USERS_MISSING' ? 4 : 0;
  const text = formatRestoredUsers(result, cli.clock.now());
  return { exit, code: result.status, data: toRestoredUsersJson(result), schema: RestoredUsersJson, text };
}
