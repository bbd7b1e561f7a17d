import type { Command } from 'commander';
import { Sha256 } from '#core/names.ts';
import { findCopyName } from '#core/restore/copy-names.ts';
import { dropNamedLeftoverDatabases, RemoveJson } from '#features/restore/apply/remove.ts';
import { removeCopies, requireCopies } from '#features/restore/kinds/rds/copy/remove.ts';
import { ApprovalJson, approveRestore, readPlanToApprove } from '#features/restore/plan/approve.ts';
import {
  type ResumeBackupsRequest,
  ResumedBackupsJson,
  toResumedBackupsJson,
  unblockBackupsAfterRestore,
} from '#features/restore/run/resume.ts';
import { readStoredNodePlans } from '#features/restore/run/workflow/stored-plans.ts';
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
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import {
  formatDeduplicationRestoredMessage,
  formatDedupWaitProgress,
} from '../../ledgers/canton/render/await-dedup.ts';
import { formatRestoredUsers } from '../../ledgers/canton/render/users.ts';
import { defineKey } from '../../ledgers/ethereum/key.ts';
import { formatApproval } from '../../render/restore/approved.ts';
import { formatRemovedCopies } from '../../render/restore/copy.ts';
import { formatRemovedDatabases } from '../../render/restore/leftover-databases.ts';
import { formatResumedBackups } from '../../render/restore/resume.ts';
import { defineApply } from './apply.ts';
import { defineCheck } from './check.ts';
import { loadRestoreContext } from './context.ts';
import { defineCopy } from './copy.ts';
import { define as defineTest } from './drill.ts';
import { defineFailover } from './failover.ts';
import { defineExtractComponentCommand } from './only.ts';
import { arrangeOptions, withOptionCheck } from './options.ts';
import { definePlan } from './plan.ts';
import { defineRun } from './run.ts';
import { parseTolerance, TOLERANCE_OPTION } from './tolerance-option.ts';

export function define(command: Command, unchecked: HandlerFactory): void {
  const act = withOptionCheck(command, unchecked);
  defineExtractComponentCommand(command, act);
  defineRun(command, act);
  definePlan(command, act);
  defineApply(command, act);
  defineTest(command.command('test').description('test a restore in a temporary server, and time it'), act);
  defineCopy(command, act);
  command
    .command('approve')
    .description('approve a plan that somebody else will apply, if `restore.people` in the config requires it')
    .argument('<plan>', 'the file that `restore plan` wrote, or the digest from a dry run of the recovery workflow')
    .action(act(runApprove));
  defineCheck(command, act);
  command
    .command('resume')
    .description('resume a node’s backups after an abandoned restore of several nodes; changes no database')
    .option('--reuse-address', 'confirm that a replaced address in the config leads to the node’s database again')
    .option('--has-data', 'after a take-over: confirm that the node has all its data without a restore')
    .action(act(runResumeBackups));
  defineFailover(command, act);
  defineKey(command, act);
  command
    .command('users')
    .description('create the users, rights and parties that a restored Canton participant lacks; changes no others')
    .option('--dry-run', 'compare, and change nothing')
    .option('--caught-up', 'before Canton 3.6: confirm that it has caught up, so that parties are created too')
    .action(act(runRestoreUsers));
  command
    .command('await-dedup')
    .description('wait until a restored Canton participant rejects duplicates of earlier commands again')
    .option('--stopped <time>', 'when the old participant was stopped, such as 2026-11-21T08:00; default: now')
    .option(...TOLERANCE_OPTION)
    .action(act(runAwaitDedup));
  command
    .command('remove')
    .description('delete copies, or the old databases that restores have kept, as `status` lists them')
    .argument('<database...>', 'their names')
    .action(act(runRemove));
  arrangeOptions(command);
  // For the remedy of `restore NODE`. Last, because a subcommand inherits the setting when it is created.
  command.allowExcessArguments();
}

type ApproveFlags = VaultAccess & { readonly because?: string };

async function runApprove(
  cli: CliContext,
  flags: ApproveFlags,
  [file = '']: readonly string[],
): Promise<CommandResult> {
  const digest = Sha256.safeParse(file).data;
  const plans =
    digest === undefined
      ? [await readPlanToApprove(createBaseContext(cli), file)]
      : await readStoredNodePlans(await loadRestoreContext(cli, flags), digest);
  const ctx = await loadRestoreContext(cli, flags);
  const results = [];
  for (const plan of plans) results.push({ plan, ...(await approveRestore(ctx, { plan, because: flags.because })) });
  const text = results.flatMap(({ plan, recoveryPoint, approval }) =>
    formatApproval(plan, recoveryPoint, approval, digest !== undefined, cli.renderAdvice),
  );
  return { exit: 0, code: 'APPROVED', data: { approval: results[0]?.approval }, schema: ApprovalJson, text };
}

async function runResumeBackups(cli: CliContext, request: ResumeBackupsRequest): Promise<CommandResult> {
  const ctx = await loadContext(cli);
  const result = await unblockBackupsAfterRestore(ctx, request);
  const exit = result.status === 'RESUMED' ? 0 : 5;
  const text = formatResumedBackups(result, cli.renderAdvice);
  return { exit, code: result.status, data: toResumedBackupsJson(result), schema: ResumedBackupsJson, text };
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

async function runRemove(cli: CliContext, _: unknown, names: readonly string[]): Promise<CommandResult> {
  const ctx = await loadContext(cli);
  const { ofCopies = [], others = [] } = Object.groupBy(names, (name) => (findCopyName(name) ? 'ofCopies' : 'others'));
  const copies = await requireCopies(ctx, ofCopies);

  const dropped = await dropNamedLeftoverDatabases(ctx, { databases: others });
  await removeCopies(ctx, copies);

  const removed = copies.map(({ name }) => name);
  const data = removed.length === 0 ? dropped : { ...dropped, copies: removed };
  const text = [...formatRemovedDatabases(dropped), ...formatRemovedCopies(removed)];
  return { exit: 0, code: 'REMOVED', data, schema: RemoveJson, text };
}
