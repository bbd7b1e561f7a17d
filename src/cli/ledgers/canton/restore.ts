import type { Command } from 'commander';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import {
  DeduplicationJson,
  type DeduplicationRequest,
  toDeduplicationJson,
  waitUntilDeduplicationWorks,
} from '#ledgers/canton/restore/await-dedup.ts';
import {
  RestoredUsersJson,
  type RestoreUsersRequest,
  restoreUsers,
  toRestoredUsersJson,
} from '#ledgers/canton/restore/users.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadRestoreContext } from '../../commands/restore/context.ts';
import { parseTolerance, TOLERANCE_OPTION } from '../../commands/restore/tolerance-option.ts';
import { loadContext } from '../../context.ts';
import { formatDeduplicationRestoredMessage, formatDedupWaitProgress } from './render/await-dedup.ts';
import { formatRestoredUsers } from './render/users.ts';

export function defineCantonRestore(command: Command, act: HandlerFactory): void {
  command
    .command('users')
    .description('create the users, rights and parties that a restored Canton participant lacks; changes no others')
    .option('--dry-run', 'compare, and change nothing')
    .option('--export <folder>', 'for a new participant: take the users from `canton export`, and create no party')
    .option('--caught-up', 'before Canton 3.6: confirm that it has caught up, so that parties are created too')
    .action(act(runRestoreUsers));
  command
    .command('await-dedup')
    .description('wait until a restored Canton participant rejects duplicates of earlier commands again')
    .option('--stopped <time>', 'when the old participant was stopped, such as 2026-11-21T08:00; default: now')
    .option(...TOLERANCE_OPTION)
    .action(act(runAwaitDedup));
}

async function runRestoreUsers(cli: CliContext, flags: RestoreUsersRequest & VaultAccess): Promise<CommandResult> {
  assertSetBelongsToNode(flags.node, flags.set);
  const result = await restoreUsers(await loadRestoreContext(cli, flags), flags);
  const exit = result.status === 'USERS_MISSING' ? 4 : 0;
  const text = formatRestoredUsers(result, cli.clock.now());
  return { exit, code: result.status, data: toRestoredUsersJson(result), schema: RestoredUsersJson, text };
}

interface AwaitDedupFlags extends Pick<DeduplicationRequest, 'node' | 'stopped'> {
  readonly tolerance?: string;
}

async function runAwaitDedup(cli: CliContext, { tolerance, ...flags }: AwaitDedupFlags): Promise<CommandResult> {
  const result = await waitUntilDeduplicationWorks(await loadContext(cli), {
    ...flags,
    toleranceSeconds: parseTolerance(tolerance),
    onPending: (waits) => {
      for (const line of formatDedupWaitProgress(waits)) cli.note(line);
    },
  });
  const text = formatDeduplicationRestoredMessage(result);
  return { exit: 0, code: 'DEDUPLICATES', data: toDeduplicationJson(result), schema: DeduplicationJson, text };
}
