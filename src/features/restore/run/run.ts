import { queryWithFallback } from '../../../core/errors.ts';
import { type NodeName, toInstant } from '../../../core/names.ts';
import { openNotes } from '../../../core/restore/notes/notes.ts';
import { REQUESTED_CHOICE, TOLERANCE_SECONDS, UNDONE_PLAN } from '../../../core/restore/notes/run.ts';
import { concludeRun } from '../../../core/restore/outcome.ts';
import { groupClassChoices } from '../../../core/restore/rds-settings.ts';
import {
  findOutcome,
  isPausingBackups,
  PAUSE_STEP,
  type RecoveryOptions,
  type RunRecord,
} from '../../../core/restore/run-record.ts';
import type { CheckedStep } from '../../../core/restore/steps.ts';
import { describeChanges } from '../../../core/rotation/inventory.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { createDatabaseAccess } from '../../shared/logins/database-access.ts';
import { Yielded } from '../../shared/system/invocation.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { assertSameNetwork } from '../apply/set-job.ts';
import {
  type Inspection,
  PERMISSIONS_CHECK,
  type Recovery,
  type Run,
  type RunnablePlan,
} from '../contracts/recovery.ts';
import type { ApplyResult } from '../contracts/results.ts';
import { assertDeploymentsUsable } from '../deployment/control.ts';
import { RESTORE_KINDS } from '../kinds/kinds.ts';
import type { LoopOptions } from '../loop/loop.ts';
import type { PendingStep } from '../loop/wait.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import {
  assertRunTrusted,
  isOpenRun,
  type Journal,
  listLastRuns,
  openJournal,
  type RunEntry,
} from '../records/journal.ts';
import { assertNotRunning, closeRecovery, selectOpenRuns } from '../records/open-recovery.ts';
import { PlanOutdated } from '../shared/errors.ts';
import type { FenceConfirmation } from '../shared/fence-statement.ts';
import { protectDeliveredCopy } from '../shared/read-only.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';
import { pauseBackups } from '../steps/backups.ts';
import { PlanSuperseded } from '../steps/points.ts';
import { noteChanges } from '../survey/changes.ts';
import { type ActionOptions, createRun } from './actions.ts';
import { choosePlan, describeChoice, findOpenRun, type PlanRequest } from './choose-plan.ts';
import { listClosingItems, recordProvenSets, withRecoveryHold } from './conclusion.ts';
import { checkWithoutChange } from './dry-run.ts';
import { type LoadedPlan, loadPlan, openVaultOfPlan, packPlan, toUndoDigest, withScratchFolder } from './plans.ts';
import { runRecordedSteps } from './progress.ts';
import { keepPointChoice, replacePlan } from './replan.ts';
import { assertUndoable, buildUndo, noteUndoLoss } from './undo.ts';

/** How long to wait for one command, or for the node. */
export const DEFAULT_TIMEOUT_SECONDS = 1800;

export interface RunRequest extends LoopOptions, ActionOptions, PlanRequest {
  readonly options: RecoveryOptions;
  /** Make the checks, and change nothing. Nobody is asked to confirm. */
  readonly dryRun?: boolean | undefined;
  /** The synchronizer's ledger-time tolerance. A run that continues keeps it. */
  readonly toleranceSeconds?: number | undefined;
  /** Called once, before the first change. Rejects unless a person confirms that no other copy of the nodes runs. */
  readonly confirm: (recovery: Recovery, isContinued: boolean) => Promise<FenceConfirmation>;
  readonly fill?: VaultFill | undefined;
}

/** What a recovery from a copy adds to a run. */
interface VaultFill {
  /** Called after the confirmation, and before the first record. */
  readonly begin: () => Promise<void>;
  readonly addStep: (recovery: Recovery) => Recovery;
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
  const run = async (scratch?: string) => carryOutPlan(ctx, await choosePlan(ctx, request, scratch), request);
  return request.dryRun === true ? withScratchFolder('ledgerhold-plan-', run) : run();
}

/** A run whose steps are built, and whose record is open in memory. */
interface OpenedRun {
  readonly ctx: Context;
  readonly request: RunRequest;
  readonly loaded: LoadedPlan;
  /** The node in whose log the records are. */
  readonly node: NodeName;
  readonly recovery: Recovery;
  readonly journal: Journal;
  readonly isContinued: boolean;
}

/** `given`: the confirmation of the plan that this one replaces. */
async function carryOutPlan(
  ctx: Context,
  loaded: LoadedPlan,
  request: RunRequest,
  given?: FenceConfirmation,
): Promise<RunResult> {
  const [opened, inspections] = await inspectAccess(await openRun(ctx, loaded, request), given !== undefined);
  if (request.dryRun === true) return previewRun(opened, inspections);
  const { recovery, journal, isContinued } = opened;
  const fenced = given ?? (await request.confirm(recovery, isContinued));
  await request.fill?.begin();
  const { run, applied } = await beginRun(opened, fenced);
  const end = await advanceRun(opened, run);
  if (end === undefined) return { ...(await finishRun(opened, run)), applied };
  if ('isWider' in end) {
    const isUninterrupted = !end.isWider && (request.isUninterrupted ?? !isContinued);
    const again = { ...request, planFile: end.file, choice: {}, isUninterrupted };
    return carryOutPlan(ctx, await loadPlan(ctx, end.file), again, end.isWider ? undefined : fenced);
  }
  await journal.save({ state: 'stopped' });
  return { status: 'WAITING', recovery, record: journal.record, applied, pending: end };
}

/** Builds the steps, and refuses whatever the records or the request rule out. Stores nothing. */
async function openRun(ctx: Context, given: LoadedPlan, request: RunRequest): Promise<OpenedRun> {
  const { plan, file, nodePlans } = given;
  assertSameNetwork(ctx, plan);
  const runs = await listLastRuns(ctx);
  const { loaded, earlier, undone } = await findEarlierRun(ctx, given, request, runs);
  const options = resolveOptions(ctx, plan, request, earlier);
  const source = { ctx, vault: await openVaultOfPlan(ctx, plan), identity: request.identity, options };
  const built = await (loaded.undoes === undefined
    ? buildRecovery(source, plan, file, nodePlans)
    : buildUndo(source, loaded));
  const recovery = addFillStep(built, request);
  const [first = requireNamedOrOnlyNode(ctx.config, undefined).name] = recovery.nodes.map(
    (name) => requireNamedOrOnlyNode(ctx.config, name).name,
  );
  const node = (earlier ?? undone)?.node ?? first;
  if (earlier?.run.state === 'finished')
    throw new PlanOutdated(
      `it was carried out already, at ${earlier.at}`,
      'To recover again, run `ledgerhold restore run` without a plan.',
    );
  for (const open of selectOpenRuns(runs, recovery.nodes)) {
    await assertNotRunning(ctx, open, request.takeOver);
    if (open !== earlier && open !== undone)
      throw new RecoveryConflict(
        `the unfinished recovery of ${open.node} has another plan than ${file}, or that was edited`,
        'use its plan unchanged',
      );
  }
  checkNamedSteps(ctx, recovery, request);
  await assertDeploymentsUsable(ctx, recovery, [...(request.done ?? []), ...listStepsDoneByOthers(earlier)]);

  const begun = {
    turn: runs.find((each) => each.node === node)?.run.turn ?? 0,
    holder: '',
    nodes: [...(undone?.run.nodes ?? recovery.nodes)],
    startedAt: toInstant(ctx.clock.now()),
    steps: [],
    notes: {},
  };
  const firstNotes = openNotes(begun);
  firstNotes.set(REQUESTED_CHOICE, describeChoice(request.choice));
  if (loaded.undoes !== undefined) firstNotes.set(UNDONE_PLAN, loaded.undoes);
  if (undone !== undefined) noteUndoLoss(firstNotes, undone);
  const journal = openJournal(ctx, {
    node,
    plan: loaded.digest,
    run: { ...begun, ...earlier?.run, state: 'running', file: ctx.resolvePath(file), options },
  });
  const notes = openNotes(journal.record);
  if (request.toleranceSeconds !== undefined) notes.set(TOLERANCE_SECONDS, request.toleranceSeconds);
  if (loaded.undoes === undefined) noteChanges(notes, nodePlans);
  ctx.databaseAccess?.keepIn(notes);
  return { ctx, request, loaded, node, recovery, journal, isContinued: earlier !== undefined };
}

const addFillStep = (recovery: Recovery, { fill }: RunRequest): Recovery => fill?.addStep(recovery) ?? recovery;

/** `earlier`: the run that this one continues. `undone`: the recovery that a new undo takes back. */
async function findEarlierRun(ctx: Context, given: LoadedPlan, { undo }: RunRequest, runs: readonly RunEntry[]) {
  const ofUndo = runs.find(({ run }) => openNotes(run).get(UNDONE_PLAN) === given.digest);
  const isUndo = undo === true || (ofUndo !== undefined && isOpenRun(ofUndo));
  const loaded = isUndo ? { ...given, digest: toUndoDigest(given.digest), undoes: given.digest } : given;
  const earlier = runs.find((each) => each.plan === loaded.digest && each.run.state !== 'abandoned');
  const undone =
    isUndo && earlier === undefined ? (ofUndo ?? runs.find(({ plan }) => plan === given.digest)) : undefined;
  if (isUndo && (earlier ?? undone) === undefined)
    throw new UsageError(`${given.file} is not the plan of a node’s last recovery`, 'Leave the plan out.');
  for (const entry of [earlier, undone]) if (entry !== undefined) await assertRunTrusted(ctx, entry);
  if (undone !== undefined) assertUndoable(ctx, given, undone);
  return { loaded, earlier, undone };
}

function resolveOptions(ctx: Context, plan: RunnablePlan, request: RunRequest, earlier?: RunEntry): RecoveryOptions {
  const isOwnPlan = request.planFile === undefined && request.undo !== true;
  const own = isOwnPlan ? keepPointChoice(ctx, plan, request.choice) : {};
  const { classes } = groupClassChoices(request.choice.use);
  for (const kind of RESTORE_KINDS) kind.plan.assertOptions?.({ use: classes ?? [] }, ctx.config);
  // Accepting one more hazard must not withdraw those that have shaped the run's steps.
  const accept = [...new Set([...(earlier?.run.options.accept ?? []), ...(request.options?.accept ?? [])])];
  const chosen = { ...(classes && { classes }), ...(accept.length > 0 && { accept }) };
  return { ...(earlier?.run.options ?? own), ...request.options, ...chosen };
}

/** Adds to the summary what this runner can read and do, unless the first change is made or confirmed. */
async function inspectAccess(opened: OpenedRun, isConfirmed: boolean): Promise<[OpenedRun, Inspection[]]> {
  const { ctx, request, recovery, journal } = opened;
  const { record } = journal;
  if (request.dryRun !== true && (isConfirmed || findOutcome(record, PAUSE_STEP) !== undefined)) return [opened, []];
  const state = { ctx, identity: request.identity, notes: openNotes(record), done: request.done };
  const inspections = await mapConcurrent(recovery.inspections ?? [], (inspect) => inspect(state));
  const summary = [...recovery.summary, ...inspections.flatMap((each) => each.summary)];
  return [{ ...opened, recovery: { ...recovery, summary } }, inspections];
}

async function previewRun(opened: OpenedRun, inspections: readonly Inspection[]): Promise<RunResult> {
  const { ctx, request, recovery, journal } = opened;
  const { record } = journal;
  const run = {
    ...createRun(ctx, { ...request, ...record.options }, {}, openNotes(record)),
    done: request.done,
    isDryRun: true,
  };
  const checks = await checkWithoutChange(recovery, run, record, request.skip);
  return {
    status: 'CHECKED',
    recovery,
    record,
    applied: [],
    checks: [...checks, ...inspections.flatMap((each) => each.checks)],
    unchecked: inspections.flatMap(({ unchecked = [] }) => unchecked),
  };
}

/** Stores the first record of this runner, and gives it the actions. `applied` grows with each data step. */
async function beginRun(
  { ctx, request, loaded, recovery, journal, isContinued }: OpenedRun,
  fenced: FenceConfirmation,
) {
  const { record } = journal;
  if (!isContinued) record.startedAt = toInstant(ctx.clock.now());
  await journal.save({ files: isContinued ? undefined : await packPlan(ctx, loaded) });
  if (isPausingBackups(record)) await pauseBackups(ctx, loaded.plan, recovery.nodes);
  const actions = createRun(ctx, { ...request, ...record.options }, fenced, openNotes(record));
  const applied: ApplyResult[] = [];
  const apply: Run['apply'] = async (...args) => {
    const result = await actions.apply(...args);
    if (result.kind !== 'tested') applied.push(result);
    return result;
  };
  return { run: { ...actions, apply, done: request.done }, applied };
}

/** Resolves to the step at which the run stops, to the plan that replaces this one, or to undefined at the end. */
async function advanceRun({ ctx, request, loaded, node, recovery, journal, isContinued }: OpenedRun, run: Run) {
  const { steps } = recovery;
  try {
    return await runRecordedSteps(withRecoveryHold(recovery, journal.record), run, journal, request).catch(
      (error: unknown) => {
        if (!(error instanceof PlanSuperseded)) throw error;
        return replacePlan(ctx, { ...loaded, node, steps, journal, identity: request.identity }, error);
      },
    );
  } catch (error) {
    if (error instanceof Yielded) throw error;
    // A run that has failed its first checks leaves nothing to continue, and must not stand in the way of a better plan.
    const isUnbegun = journal.record.steps.every(
      ({ id }) => !isContinued && steps.find((step) => step.id === id)?.phase === 'check',
    );
    await queryWithFallback(() => journal.save({ state: isUnbegun ? 'abandoned' : 'stopped' }), undefined);
    if (error instanceof PlanOutdated && !isUnbegun) throw new RecoveryConflict(error.message);
    throw error;
  }
}

async function finishRun({ ctx, loaded, recovery, journal }: OpenedRun, run: Run): Promise<Omit<RunResult, 'applied'>> {
  const { record } = journal;
  await journal.save(concludeRun(recovery.steps, record));
  await recordProvenSets(ctx, loaded.nodePlans, record);
  const after = await listClosingItems(recovery, run, record);
  return { status: 'RECOVERED', recovery: { ...recovery, after }, record };
}

const listStepsDoneByOthers = (entry: RunEntry | undefined): string[] =>
  (entry?.run.steps ?? []).filter(({ how }) => how !== 'ran').map(({ id }) => id);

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
