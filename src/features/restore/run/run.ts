import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { toInstant } from '../../../core/names.ts';
import { groupClassChoices } from '../../../core/restore/rds-settings.ts';
import type { RecoveryOptions, RunRecord } from '../../../core/restore/run-record.ts';
import { findOutcome, isPausingBackups, PAUSE_STEP } from '../../../core/restore/run-record.ts';
import type { CheckedStep } from '../../../core/restore/steps.ts';
import { describeChanges } from '../../../core/rotation/inventory.ts';
import { quoteShellPath } from '../../../core/shell-quote.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { queryWithFallback } from '../../backup/in-progress.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { createDatabaseAccess } from '../../shared/database-access.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { Yielded } from '../../shared/invocation.ts';
import { refuseOptions, UsageError } from '../../shared/usage-error.ts';
import { assertChoiceMatchesPlan } from '../apply/apply.ts';
import type { Recovery, Run, Step } from '../contracts/recovery.ts';
import { PERMISSIONS_CHECK } from '../contracts/recovery.ts';
import { listRequestedNodes, type RestorePlanRequest } from '../contracts/request.ts';
import type { ApplyResult } from '../contracts/results.ts';
import { assertDeploymentsUsable } from '../deployment/control.ts';
import { RESTORE_KINDS } from '../kinds/kinds.ts';
import type { LoopOptions } from '../loop/loop.ts';
import type { PendingStep } from '../loop/wait.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import type { RunEntry } from '../records/journal.ts';
import { assertRunTrusted, listLastRuns, openJournal } from '../records/journal.ts';
import { assertNotRunning, closeRecovery, explainStaleness, selectOpenRuns } from '../records/open-recovery.ts';
import { PlanOutdated } from '../shared/errors.ts';
import type { FenceConfirmation } from '../shared/fence-statement.ts';
import { protectDeliveredCopy } from '../shared/read-only.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';
import { pauseBackups } from '../steps/backups.ts';
import { PlanSuperseded } from '../steps/points.ts';
import { applyDefaultNode } from '../survey/choose-set.ts';
import { toChangeNotes } from '../survey/noted-changes.ts';
import type { ActionOptions } from './actions.ts';
import { createRun } from './actions.ts';
import { checkWithoutChange } from './dry-run.ts';
import type { LoadedPlan } from './plans.ts';
import { findPlanFile, loadPlan, openVaultOfPlan, packPlan } from './plans.ts';
import { runRecordedSteps } from './progress.ts';
import { keepPointChoice, replacePlan } from './replan.ts';
import { addMissingStanzas, planBestRoute } from './route.ts';

/** How long to wait for one command, or for the node. */
export const DEFAULT_TIMEOUT_SECONDS = 1800;

export interface RunRequest extends LoopOptions, ActionOptions {
  /** A saved plan. Default: that of the unfinished run, or else a new one. */
  readonly planFile?: string | undefined;
  readonly choice: RestorePlanRequest;
  readonly options: RecoveryOptions;
  /** Continue a run whose process cannot be seen to have ended. */
  readonly takeOver?: boolean | undefined;
  /** Make the checks, and change nothing. Nobody is asked to confirm. */
  readonly dryRun?: boolean | undefined;
  /** The synchronizer's ledger-time tolerance. A run that continues keeps it. */
  readonly toleranceSeconds?: number | undefined;
  /** Called before a new plan is made. */
  readonly onPlan?: () => Promise<unknown>;
  /** Called once, before the first change. Rejects unless a person confirms that no other copy of the nodes runs. */
  readonly confirm: (recovery: Recovery, isContinued: boolean) => Promise<FenceConfirmation>;
}

export interface RunResult {
  readonly status: 'RECOVERED' | 'WAITING' | 'CHECKED';
  readonly recovery: Recovery;
  readonly record: RunRecord;
  /** The data steps that this process has carried out. */
  readonly applied: readonly ApplyResult[];
  readonly pending?: PendingStep | undefined;
  /** Of a dry run. */
  readonly checks?: readonly CheckedStep[];
  /** What a dry run could not check. */
  readonly unchecked?: readonly string[];
}

/** Plans a recovery and carries it out, or continues the one that is unfinished. */
export async function runRecovery(base: Context, request: RunRequest): Promise<RunResult> {
  const ctx = { ...(await protectDeliveredCopy(base)), databaseAccess: createDatabaseAccess(base.childEnv) };
  // A mistyped key must not show only after the plan and the question.
  await openDecryption(ctx, request.identity);
  if (request.dryRun !== true) return carryOutPlan(ctx, await choosePlan(ctx, request), request);
  const scratch = await mkdtemp(join(tmpdir(), 'ledgerhold-plan-'));
  try {
    return await carryOutPlan(ctx, await choosePlan(ctx, request, scratch), request);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** `given`: the confirmation of the plan that this one replaces. */
async function carryOutPlan(
  ctx: Context,
  loaded: LoadedPlan,
  request: RunRequest,
  given?: FenceConfirmation,
): Promise<RunResult> {
  const { plan, file, nodePlans, digest } = loaded;
  if (plan.network !== ctx.config.network)
    throw new UsageError(
      `the plan is for network ${plan.network}, the config for ${ctx.config.network}`,
      'Name the config of that network with --config.',
    );
  const runs = await listLastRuns(ctx);
  const earlier = runs.find((each) => each.plan === digest && each.run.state !== 'abandoned');
  if (earlier !== undefined) await assertRunTrusted(ctx, earlier);
  const own = request.planFile === undefined ? keepPointChoice(ctx, plan, request.choice) : {};
  const { classes } = groupClassChoices(request.choice.use);
  for (const kind of RESTORE_KINDS) kind.plan.assertOptions?.({ use: classes ?? [] }, ctx.config);
  const options = { ...(earlier?.run.options ?? own), ...request.options, ...(classes && { classes }) };
  const source = { ctx, vault: await openVaultOfPlan(ctx, plan), identity: request.identity, options };
  const built = await buildRecovery(source, plan, file, nodePlans);
  const { nodes, steps } = built;
  const [first = requireNamedOrOnlyNode(ctx.config, undefined).name] = nodes.map(
    (name) => requireNamedOrOnlyNode(ctx.config, name).name,
  );
  const node = earlier?.node ?? first;
  if (earlier?.run.state === 'finished')
    throw new PlanOutdated(
      `it was carried out already, at ${earlier.at}`,
      'To recover again, run `ledgerhold restore run` without a plan.',
    );
  for (const open of selectOpenRuns(runs, nodes)) {
    await assertNotRunning(ctx, open, request.takeOver);
    if (open !== earlier)
      throw new RecoveryConflict(
        `the unfinished recovery of ${open.node} has another plan than ${file}, or that was edited`,
        'use its plan unchanged',
      );
  }
  checkNamedSteps(ctx, built, request);
  await assertDeploymentsUsable(ctx, built, [...(request.done ?? []), ...listStepsDoneByOthers(earlier)]);

  const turn = runs.find((each) => each.node === node)?.run.turn ?? 0;
  const begun = {
    turn,
    holder: '',
    nodes: [...nodes],
    startedAt: toInstant(ctx.clock.now()),
    steps: [],
    notes: { choice: describeChoice(request.choice) },
  };
  const journal = openJournal(ctx, {
    node,
    plan: digest,
    run: { ...begun, ...earlier?.run, state: 'running', file: ctx.resolvePath(file), options },
  });
  const { record } = journal;
  if (request.toleranceSeconds !== undefined) record.notes['tolerance'] = String(request.toleranceSeconds);
  Object.assign(record.notes, toChangeNotes(nodePlans));
  ctx.databaseAccess?.keepIn(record.notes);
  const isUnderWay = request.dryRun !== true && (given !== undefined || findOutcome(record, PAUSE_STEP) !== undefined);
  const state = { ctx, identity: request.identity, notes: record.notes, done: request.done };
  const inspections = await mapConcurrent(isUnderWay ? [] : (built.inspections ?? []), (inspect) => inspect(state));
  const recovery = { ...built, summary: [...built.summary, ...inspections.flatMap(({ summary }) => summary)] };
  if (request.dryRun === true) {
    const run = { ...createRun(ctx, request, {}, record.notes), done: request.done, isDryRun: true };
    return {
      status: 'CHECKED',
      recovery,
      record,
      applied: [],
      checks: [
        ...(await checkWithoutChange(recovery, run, record, request.skip)),
        ...inspections.flatMap(({ checks }) => checks),
      ],
      unchecked: inspections.flatMap(({ unchecked = [] }) => unchecked),
    };
  }
  const fenced = given ?? (await request.confirm(recovery, earlier !== undefined));
  if (earlier === undefined) record.startedAt = toInstant(ctx.clock.now());
  await journal.save({ files: earlier === undefined ? await packPlan(ctx, loaded) : undefined });
  if (isPausingBackups(record)) await pauseBackups(ctx, plan, nodes);
  const actions = createRun(ctx, { ...request, classes: options.classes }, fenced, record.notes);
  const applied: ApplyResult[] = [];
  const apply: Run['apply'] = async (...args) => {
    const result = await actions.apply(...args);
    if (result.kind !== 'tested') applied.push(result);
    return result;
  };
  const pending = await runRecordedSteps(recovery, { ...actions, apply, done: request.done }, journal, request)
    .catch((error: unknown) => {
      if (!(error instanceof PlanSuperseded)) throw error;
      return replacePlan(ctx, { node, plan, steps, journal, identity: request.identity }, error);
    })
    .catch(async (error: unknown) => {
      if (error instanceof Yielded) throw error;
      // A run that has failed its first checks leaves nothing to continue, and must not stand in the way of a better plan.
      const isUnbegun = record.steps.every(
        ({ id }) => earlier === undefined && steps.find((step) => step.id === id)?.phase === 'check',
      );
      await queryWithFallback(() => journal.save({ state: isUnbegun ? 'abandoned' : 'stopped' }), undefined);
      if (error instanceof PlanOutdated && !isUnbegun) throw new RecoveryConflict(error.message);
      throw error;
    });
  if (pending !== undefined && 'isWider' in pending) {
    const again = {
      ...request,
      planFile: pending.file,
      choice: {},
      isUninterrupted: !pending.isWider && (request.isUninterrupted ?? earlier === undefined),
    };
    return carryOutPlan(ctx, await loadPlan(ctx, pending.file), again, pending.isWider ? undefined : fenced);
  }
  await journal.save(
    pending === undefined ? { state: 'finished', ...findRecoveryTime(steps, record) } : { state: 'stopped' },
  );
  if (pending !== undefined) return { status: 'WAITING', recovery, record, applied, pending };
  const settled = (await recovery.listSettled?.(actions)) ?? [];
  const findings = (await recovery.listFindings?.(actions)) ?? [];
  const after = [...findings, ...recovery.after.filter((item) => !settled.includes(item))];
  return { status: 'RECOVERED', recovery: { ...recovery, after }, record, applied };
}

const listStepsDoneByOthers = (entry: RunEntry | undefined): string[] =>
  (entry?.run.steps ?? []).filter(({ how }) => how !== 'ran').map(({ id }) => id);

/** Nothing, if a person has skipped the wait for the ledger. */
function findRecoveryTime(steps: readonly Step[], record: RunRecord): Pick<RunRecord, 'recoveredAt'> {
  const ends = record.steps.filter(({ id }) => steps.some((step) => step.id === id && step.endsOutage === true));
  const last = ends.at(-1);
  return last === undefined || ends.some(({ how }) => how === 'skipped') ? {} : { recoveredAt: last.at };
}

/** `scratch`: the folder for the plans of a dry run. */
async function choosePlan(
  ctx: Context,
  { planFile, choice, identity, takeOver, onPlan }: RunRequest,
  scratch?: string,
): Promise<LoadedPlan> {
  const { set, to, at, only, lost, out, timeline, survivor, compare, use, newNames } = choice;
  if (planFile !== undefined) {
    if (ctx.config.nodes.some(({ name }) => name === planFile) && !existsSync(ctx.resolvePath(planFile)))
      throw new UsageError(`${planFile} is a node, not a plan`, `Write --node ${planFile}.`);
    refuseOptions(
      { set, to, at, only, lost, out, timeline, survivor, compare, use: groupClassChoices(use).others, newNames },
      'does not change what a plan restores',
      'Leave it out, or leave the plan out.',
    );
    const loaded = await loadPlan(ctx, planFile);
    if ('node' in loaded.plan) assertChoiceMatchesPlan(loaded.plan, { only, set, node: choice.node });
    return loaded;
  }
  const open = await findOpenRun(ctx, choice);
  if (open === undefined) {
    await onPlan?.();
    const resolved = await applyDefaultNode(ctx, choice, { isForRun: true });
    if (scratch !== undefined)
      return loadPlan(ctx, await planBestRoute(ctx, { ...resolved, out: out ?? join(scratch, 'plan') }));
    await addMissingStanzas(ctx, resolved);
    return loadPlan(ctx, await planBestRoute(ctx, resolved));
  }
  await assertNotRunning(ctx, open, takeOver);
  await assertRunTrusted(ctx, open);
  refuseOptions(
    { survivor, compare },
    'is only for a new plan',
    'Give it to `ledgerhold restore plan` in the folder of the unfinished recovery, and run this again without it.',
  );
  const wanted = describeChoice(choice);
  const isOther = wanted !== describeChoice({}) && wanted !== open.run.notes['choice'];
  const doubt = isOther ? 'has other options' : await explainStaleness(ctx, open);
  // A plan that the advice names must outlast a dry run.
  const file = await findPlanFile(ctx, open, identity, doubt === undefined ? scratch : undefined);
  if (doubt !== undefined) {
    const why = `a recovery of ${open.node} is unfinished since ${open.at}, and ${doubt}`;
    throw new RecoveryConflict(why, `name only its plan: \`ledgerhold restore run ${quoteShellPath(file)}\``);
  }
  return loadPlan(ctx, file);
}

/** Leaves out the instance classes, which a run that continues may change. */
const describeChoice = ({ set, to, at, only, lost, timeline, use, newNames }: RestorePlanRequest): string =>
  JSON.stringify({ set, to, at, only, lost: lost?.toSorted(), timeline, use: groupClassChoices(use).others, newNames });

async function findOpenRun(ctx: Context, choice: RestorePlanRequest): Promise<RunEntry | undefined> {
  const [open, another] = selectOpenRuns(await listLastRuns(ctx), listRequestedNodes(choice));
  if (another === undefined) return open;
  throw new UsageError(`the recoveries of ${open?.node} and ${another.node} are unfinished`, 'Name one with --node.');
}

/** An unknown id only warns: a script may name a step that this recovery does not need. */
function checkNamedSteps(
  { report }: Context,
  { steps, preconditions = [] }: Recovery,
  { done = [], skip = [] }: LoopOptions,
): void {
  const needed = steps.find(({ id, isSkippable }) => skip.includes(id) && isSkippable !== true);
  if (needed !== undefined) throw new UsageError(`the step ${needed.id} cannot be skipped`, 'Leave it out of --skip.');
  const known = steps.map(({ id }) => id);
  const conditions = [...preconditions, ...steps.flatMap(({ requires = [] }) => requires)].map(({ id }) => id);
  for (const id of [...done.filter((each) => each !== PERMISSIONS_CHECK && !conditions.includes(each)), ...skip].filter(
    (each) => !known.includes(each),
  ))
    report({ type: 'warning', message: `this recovery has no step ${id}. Its steps are ${known.join(', ')}` });
}

/** Gives up the unfinished run. Changes no node. Backups stay paused, because a node may be half restored. */
export async function abandonRecovery(
  base: Context,
  { choice, takeOver }: Pick<RunRequest, 'choice' | 'takeOver'>,
): Promise<RunRecord> {
  const ctx = await protectDeliveredCopy(base);
  const open = await findOpenRun(ctx, choice);
  if (open === undefined) throw new UsageError('no recovery is unfinished', 'Leave --abandon out to start one.');
  const record = await closeRecovery(ctx, open, takeOver);
  await queryWithFallback(async () => warnOfAdditions(ctx, await loadPlan(ctx, open.run.file)), undefined);
  return record;
}

/** For a person who goes on by hand. A later plan reads them from the run's record. */
function warnOfAdditions({ report }: Context, { nodePlans }: LoadedPlan): void {
  for (const { set, changes = {} } of nodePlans) {
    const added = Object.values(changes).flatMap(describeChanges).join(', ');
    if (added !== '')
      report({ type: 'warning', message: `${set} lacks ${added}. Add that again before the restored node connects` });
  }
}
