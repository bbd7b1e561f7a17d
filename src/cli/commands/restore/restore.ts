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
import type { VaultAccess } from '#features/shared/context.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandModule, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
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

/** `ofLedgers`: each adds a ledger's own subcommands. */
export function defineRestore(
  command: Command,
  unchecked: HandlerFactory,
  ofLedgers: readonly CommandModule['define'][],
): void {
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
  for (const defineSubcommands of ofLedgers) defineSubcommands(command, act);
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
