import { type Command, Option } from 'commander';
import { CHAIN_HAZARDS } from '#core/restore/chain-plan.ts';
import { ACCEPTABLE_HAZARDS } from '#core/restore/objections.ts';
import { isUndoRun } from '#core/restore/run-record.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { AbandonedJson, RecoveryRunJson, toRecoveryRunJson } from '#features/restore/run/json.ts';
import { resolveNamesOfRun } from '#features/restore/run/names.ts';
import { askForNewPage } from '#features/restore/run/new-machine.ts';
import { abandonRecovery, type RunResult, runRecovery } from '#features/restore/run/run.ts';
import { chooseRecoveryVault } from '#features/restore/run/vaults.ts';
import { LOCKED_OUT } from '#features/restore/shared/errors.ts';
import { LOW_DISK } from '#features/restore/shared/room.ts';
import { askForScheduler } from '#features/setup/scheduler-advice.ts';
import { refuseOptions, UsageError, warnOfIgnoredOptions } from '#features/shared/usage-error.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { Seconds, SecondsOrZero } from '#protocols/schema/values.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { parseDuration } from '../../options/durations.ts';
import { JOBS_OPTION } from '../../options/options.ts';
import { SET_ASIDE_OPTION } from '../../options/set-aside.ts';
import { formatDryRun } from '../../render/restore/dry-run.ts';
import { formatAbandoned, formatRecoveryPreview, formatRunResult } from '../../render/restore/run.ts';
import { pickChainOptions } from './client-options.ts';
import { addFenceOptions } from './fence-options.ts';
import { addChoiceOptions } from './plan.ts';
import { buildRunRequest, confirmFence, type RunCall, type RunFlags, warnBeforeRecovery } from './run-request.ts';
import { parseTolerance, TOLERANCE_OPTION } from './tolerance-option.ts';

const MAX_WAIT_SECONDS = 7 * 86_400;

export function defineRun(command: Command, act: HandlerFactory): void {
  const run = command
    .command('run')
    .description('recover a node: plan, stop, restore, start, and back up; run it again to continue')
    .argument('[plan]', 'a plan that `restore plan` or `restore failover` wrote; default: the least data loss')
    .addOption(new Option('--dry-run', 'make every check, show the steps, and change nothing').conflicts('abandon'));
  addChoiceOptions(addFenceOptions(run), 'a name with the network and the time')
    .option('--datadir <folder>', 'for a node that is restored into a folder: its data directory')
    .addOption(
      new Option('--accept <hazard...>', 'restore despite these hazards').choices([
        ...ACCEPTABLE_HAZARDS,
        ...CHAIN_HAZARDS,
        ...LEDGERS.flatMap(({ hazards = [] }) => hazards),
        LOCKED_OUT,
        LOW_DISK,
      ]),
    )
    .option(...SET_ASIDE_OPTION)
    .option(...JOBS_OPTION)
    .option('--done <step...>', 'confirm that you have done these steps, where no check can tell')
    .option('--skip <step...>', 'skip these steps; refused for a step that prevents a fork')
    .option('--timeout <time>', 'how long to wait for one command, or for the node; default: 30 minutes', (text) =>
      parseDuration(text, Seconds, MAX_WAIT_SECONDS),
    )
    .addOption(
      new Option('--stay <time>', 'how long the node must stay up to count as recovered; default: 10 seconds')
        .env('LEDGERHOLD_STAY')
        .argParser((text) => (text === '0' ? 0 : parseDuration(text, SecondsOrZero, MAX_WAIT_SECONDS))),
    )
    .option(...TOLERANCE_OPTION)
    .option('--take-over', 'continue a recovery whose process on another machine has ended')
    .option('--workflow', 'on AWS: run it in the recovery workflow, or follow the execution that runs it')
    .option('--abandon', 'give up the unfinished recovery; changes no node')
    .addOption(
      new Option('--undo', 'in RDS: return the nodes of the last recovery to their old databases').conflicts('abandon'),
    )
    .action(act<RunFlags>(runRestore));
}

export async function runRestore(
  cli: CliContext,
  flags: RunFlags,
  [planFile]: readonly string[] = [],
): Promise<CommandResult> {
  const toleranceSeconds = parseTolerance(flags.tolerance);
  const requested = toPlanRequest(flags);

  const given = await loadContext(cli, flags.dryRun === true ? { ...flags, record: false } : flags);
  const changesNothing = flags.dryRun === true || flags.abandon === true;
  const vault = await chooseRecoveryVault(given, { ...requested, planFile, changesNothing });
  const [ctx, choice] = await resolveNamesOfRun(vault.ctx, { planFile, choice: requested, undo: flags.undo });

  const call: RunCall = { cli, ctx, flags, planFile, choice, toleranceSeconds };
  if (flags.abandon === true) return abandon(call);
  if (flags.workflow === true) return handOverToWorkflow(call);

  const request = buildRunRequest(call, vault);
  const ended = await vault.run(() => runRecovery(ctx, request));
  const result = await askForScheduler(given, await askForNewPage(vault.ctx, ended));
  return result.status === 'CHECKED' ? reportDryRun(call, result) : reportRun(cli, result);
}

/** `--accept` also takes the hazards of the steps, which a plan does not know. */
function toPlanRequest({ accept, ...rest }: RunFlags): RestorePlanRequest {
  const hazards = ACCEPTABLE_HAZARDS.filter((each) => accept?.includes(each));
  return { ...rest, ...(hazards.length > 0 && { accept: hazards }) };
}

async function abandon({ ctx, flags, choice }: RunCall): Promise<CommandResult> {
  const { done, skip, jobs, at, to, only, out, accept, datadir } = flags;
  const unused = { ...pickChainOptions(choice), done, skip, jobs, at, to, only, out, accept, datadir };
  warnOfIgnoredOptions(ctx, unused, '--abandon restores nothing');

  const record = await abandonRecovery(ctx, { ...flags, choice });
  return {
    exit: 0,
    code: 'ABANDONED',
    data: { nodes: record.nodes, plan: record.file },
    schema: AbandonedJson,
    text: formatAbandoned(record, ctx.formatCommand),
  };
}

async function handOverToWorkflow(call: RunCall): Promise<CommandResult> {
  const { cli, ctx, flags, planFile } = call;
  const { to, only, out, full, apart, timeline, withRepairs, tolerance, datadir, timeout, vault } = flags;
  const unsupported = { to, only, out, full, apart, timeline, withRepairs, tolerance, datadir, timeout, vault };
  refuseOptions(unsupported, 'cannot be used with --workflow');
  if (ctx.currentNames !== undefined)
    throw new UsageError('the workflow has no access to the backups of a former name', 'Leave out --workflow.');
  if (planFile !== undefined) throw new UsageError('the workflow makes its own plan', `Leave out ${planFile}.`);

  const { node, lost, set, at, use, newNames, accept, done, skip, takeOver, undo, dryRun } = flags;
  const input = { node, lost, set, at, use, newNames, accept, done, skip, takeOver, undo };
  const confirm = (name: string) => confirmFence(call, lost ?? [name]);

  const { runRestoreInWorkflow } = await import('./run-workflow.ts');
  return runRestoreInWorkflow(cli, ctx, { input, dryRun }, confirm);
}

async function reportDryRun(call: RunCall, result: RunResult): Promise<CommandResult> {
  const { renderAdvice } = call.cli;
  const { status, recovery, record, checks = [] } = result;
  const data = toRecoveryRunJson(result);

  const isContinued = record.steps.length > 0;
  await warnBeforeRecovery(call, recovery, isContinued);

  const text = [...formatRecoveryPreview(recovery, isContinued, renderAdvice), ...formatDryRun(checks, renderAdvice)];
  const hasPassed = checks.every(({ state }) => state === 'done');
  return { code: status, data, schema: RecoveryRunJson, exit: hasPassed ? 0 : 3, text };
}

function reportRun(cli: CliContext, result: RunResult): CommandResult {
  const { status, record, pending } = result;
  const data = toRecoveryRunJson(result);
  const isUndo = isUndoRun(record);
  const isFinished = status === 'RECOVERED';
  const code = isUndo && isFinished ? 'UNDONE' : status;

  const isStepConditional = pending?.step.isConditional === true;
  const text = formatRunResult(data, isStepConditional, cli.renderAdvice, isUndo);
  return { code, data, schema: RecoveryRunJson, exit: isFinished ? 0 : 3, text };
}
