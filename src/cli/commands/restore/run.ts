import { type Command, Option } from 'commander';
import { isChainNode } from '../../../config/order.ts';
import type { Config } from '../../../config/schema.ts';
import { CHAIN_HAZARDS } from '../../../core/restore/chain-plan.ts';
import { ACCEPTABLE_HAZARDS } from '../../../core/restore/objections.ts';
import { isUndoRun } from '../../../core/restore/run-record.ts';
import { assessBeforeRestore } from '../../../features/checks/restore-plan.ts';
import type { Recovery } from '../../../features/restore/contracts/recovery.ts';
import type { RestorePlanRequest } from '../../../features/restore/contracts/request.ts';
import { RESTORE_LEDGERS } from '../../../features/restore/ledgers/ledgers.ts';
import { CLOSE_CHANNELS } from '../../../features/restore/ledgers/lightning/files.ts';
import { AbandonedJson, RecoveryRunJson, toRecoveryRunJson } from '../../../features/restore/run/json.ts';
import { askForNewPage, describeLiveSchedulers } from '../../../features/restore/run/new-machine.ts';
import {
  abandonRecovery,
  DEFAULT_TIMEOUT_SECONDS,
  type RunRequest,
  runRecovery,
} from '../../../features/restore/run/run.ts';
import { describeRunningNodes } from '../../../features/restore/run/running.ts';
import { chooseRecoveryVault } from '../../../features/restore/run/vaults.ts';
import { FenceMissing, LOCKED_OUT } from '../../../features/restore/shared/errors.ts';
import type { FenceConfirmation } from '../../../features/restore/shared/fence-statement.ts';
import { assertNewestSignerKnown } from '../../../features/restore/shared/unknown-signer.ts';
import { askForScheduler } from '../../../features/setup/scheduler-advice.ts';
import type { VaultAccess } from '../../../features/shared/context.ts';
import { refuseOptions, UsageError, warnOfIgnoredOptions } from '../../../features/shared/usage-error.ts';
import { Seconds, SecondsOrZero } from '../../../protocols/schema/values.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { parseDuration } from '../../options/durations.ts';
import { JOBS_OPTION } from '../../options/options.ts';
import { createSetAsideQuestion, SET_ASIDE_OPTION } from '../../options/set-aside.ts';
import { openRestoreProgress } from '../../render/restore/apply-progress.ts';
import { formatDryRun } from '../../render/restore/dry-run.ts';
import { formatAbandoned, formatRecoveryPreview, formatRunResult, formatStepEvent } from '../../render/restore/run.ts';
import { NO_CHAIN, pickChainOptions } from './client-options.ts';
import { addFenceOptions, type FenceFlags, toFenceConfirmation } from './fence-options.ts';
import { addChoiceOptions } from './plan.ts';
import { parseTolerance, TOLERANCE_OPTION } from './tolerance-option.ts';

const MAX_WAIT_SECONDS = 7 * 86_400;

type RequestFlags = Pick<RunRequest, 'done' | 'skip' | 'dryRun' | 'jobs' | 'takeOver' | 'undo'>;

interface RunFlags extends Omit<RestorePlanRequest, 'accept'>, VaultAccess, FenceFlags, RequestFlags {
  readonly accept?: string[];
  readonly timeout?: number;
  readonly stay?: number;
  readonly tolerance?: string;
  readonly setAside?: boolean;
  readonly abandon?: boolean;
  readonly workflow?: boolean;
}

const DETACH_HINT =
  'Closing the terminal stops this run. For a long one, use tmux, or detach it with setsid and --fenced.';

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
        CLOSE_CHANNELS,
        LOCKED_OUT,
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
  const { accept, datadir, binary, genesis, timeout = DEFAULT_TIMEOUT_SECONDS } = flags;
  const toleranceSeconds = parseTolerance(flags.tolerance);
  const { accept: _, ...rest } = flags;
  const hazards = ACCEPTABLE_HAZARDS.filter((each) => accept?.includes(each));
  const choice = { ...rest, ...(hazards.length > 0 && { accept: hazards }) };
  const given = await loadContext(cli, flags.dryRun === true ? { ...flags, record: false } : flags);
  const changesNothing = flags.dryRun === true || flags.abandon === true;
  const { ctx, ...vault } = await chooseRecoveryVault(given, { ...choice, planFile, changesNothing });
  if (flags.abandon === true) {
    const { done, skip, jobs, at, to, only, out } = flags;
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
  // With --quiet, a question would come without what it is about.
  const ask = cli.flags.quiet === true ? undefined : cli.ask;
  if (flags.workflow === true) {
    const { node, lost, set, at, use, newNames, done, skip, takeOver, undo, dryRun } = flags;
    const { to, only, out, full, apart, timeline, withRepairs, tolerance } = flags;
    const unsupported = { to, only, out, full, apart, timeline, withRepairs, tolerance, datadir };
    refuseOptions({ ...unsupported, timeout: flags.timeout, vault: flags.vault }, 'cannot be used with --workflow');
    if (planFile !== undefined) throw new UsageError('the workflow makes its own plan', `Leave out ${planFile}.`);
    const input = { node, lost, set, at, use, newNames, accept, done, skip, takeOver, undo };
    const confirm = async (name: string) =>
      toFenceConfirmation(flags) ?? (await askForFence(ask, lost ?? [name], ctx.config));
    return (await import('./run-workflow.ts')).runRestoreInWorkflow(cli, ctx, { input, dryRun }, confirm);
  }
  const print = (lines: readonly string[]) => lines.forEach((line) => cli.note(line));
  const warn = async (recovery: Recovery, isContinued: boolean) => {
    const nodes = ctx.config.nodes.filter(({ name }) => recovery.nodes.includes(name));
    if (!nodes.some(isChainNode)) {
      warnOfIgnoredOptions(ctx, pickChainOptions(choice), NO_CHAIN);
      if (!nodes.some(({ protocol }) => RESTORE_LEDGERS[protocol]?.buildRecovery !== undefined))
        warnOfIgnoredOptions(ctx, { datadir }, 'no node is restored into a folder');
    }
    if (isContinued || flags.undo === true) return;
    for (const message of await describeRunningNodes(ctx, recovery)) cli.warn(cli.renderAdvice(message));
    for (const message of await describeLiveSchedulers(ctx, recovery.nodes)) cli.warn(cli.renderAdvice(message));
  };
  const request: RunRequest = {
    ...flags,
    planFile,
    choice,
    options: {
      ...(accept && { accept }),
      ...(binary && { binary }),
      ...(datadir && { datadir: ctx.resolvePath(datadir) }),
      ...(genesis && { genesis: ctx.resolvePath(genesis) }),
    },
    timeoutSeconds: timeout,
    staySeconds: flags.stay,
    toleranceSeconds,
    fill: vault.fill,
    reloadContext: () => loadContext(cli).then(vault.adapt),
    maySetAside: createSetAsideQuestion(ask, flags.setAside),
    openProgress: (components) => openRestoreProgress(cli, components),
    onPlan: () => assessBeforeRestore(ctx, choice).then(() => assertNewestSignerKnown(ctx, choice)),
    onStep: (event) => print(formatStepEvent(event, cli.flags.verbose === true, cli.renderAdvice)),
    askDone:
      ask && (async () => /^y(es)?$/i.test(await ask('      Is this done, or is there nothing to do? (yes/no) '))),
    confirm: async (recovery, isContinued) => {
      print(formatRecoveryPreview(recovery, isContinued, cli.renderAdvice));
      if ((cli.env['TMUX'] ?? cli.env['STY']) === undefined) cli.note(DETACH_HINT);
      await warn(recovery, isContinued);
      return toFenceConfirmation(flags) ?? (await askForFence(ask, recovery.nodes, ctx.config));
    },
  };
  const ended = await vault.run(() => runRecovery(ctx, request));
  const result = await askForScheduler(given, await askForNewPage(ctx, ended));
  const data = toRecoveryRunJson(result);
  const isUndo = isUndoRun(result.record);
  const output = {
    code: isUndo && result.status === 'RECOVERED' ? 'UNDONE' : result.status,
    data,
    schema: RecoveryRunJson,
  };
  if (result.status === 'CHECKED') {
    const { recovery, record, checks = [] } = result;
    const isContinued = record.steps.length > 0;
    await warn(recovery, isContinued);
    const text = [
      ...formatRecoveryPreview(recovery, isContinued, cli.renderAdvice),
      ...formatDryRun(checks, cli.renderAdvice),
    ];
    return { ...output, exit: checks.every(({ state }) => state === 'done') ? 0 : 3, text };
  }
  const text = formatRunResult(
    data,
    result.pending?.step.isConditional === true && cli.flags.verbose !== true,
    cli.renderAdvice,
    isUndo,
  );
  return { ...output, exit: result.status === 'RECOVERED' ? 0 : 3, text };
}

async function askForFence(
  ask: CliContext['ask'],
  nodes: readonly string[],
  config: Config,
): Promise<FenceConfirmation> {
  const name = nodes.length === 1 ? nodes.join() : config.network;
  // The other members' nodes of a chain may run on.
  const chains: string[] = config.nodes.filter(isChainNode).map((chain) => chain.name);
  const subject = nodes.map((node) => (chains.includes(node) ? `your node of ${node}` : node)).join(', ');
  const answer = await ask?.(
    `Is every old copy of ${subject} stopped, or stopped by these steps? Type ${name} to continue: `,
  );
  if (answer !== name) throw new FenceMissing(subject);
  return {};
}
