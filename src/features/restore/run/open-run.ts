import { type NodeName, type Sha256, toInstant } from '#core/names.ts';
import { groupCorrections, mergeChoices } from '#core/restore/corrections.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { REQUESTED_CHOICE, TOLERANCE_SECONDS, UNDONE_PLAN } from '#core/restore/notes/run.ts';
import type { RecoveryOptions, RunRecord } from '#core/restore/run-record.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import { type Context, getCurrentName } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { assertSameNetwork } from '../apply/set-job.ts';
import { PERMISSIONS_CHECK, type Recovery, type RunnablePlan } from '../contracts/recovery.ts';
import { assertDeploymentsUsable } from '../deployment/control.ts';
import { assertCorrections, assertOptions } from '../kinds/kinds.ts';
import type { LoopOptions } from '../loop/loop.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import {
  assertRunTrusted,
  isOpenRun,
  type Journal,
  listLastRuns,
  openJournal,
  type RunEntry,
} from '../records/journal.ts';
import { assertNotRunning, selectOpenRuns } from '../records/open-recovery.ts';
import { PlanOutdated } from '../shared/errors.ts';
import { isRunOfOldRelease } from '../shared/old-plans.ts';
import { LOW_DISK, ROOM_CONDITION } from '../shared/room.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';
import { watchScaledNodes } from '../steps/stay-down.ts';
import { noteChanges } from '../survey/changes.ts';
import { describeChoice, type PlanRequest } from './choose-plan.ts';
import { type LoadedPlan, openVaultOfPlan, toUndoDigest } from './plans.ts';
import { keepPointChoice } from './replan.ts';
import { assertUndoable, buildUndo, noteUndoLoss } from './undo.ts';

/** The part of a request that decides which run is opened. */
export interface OpenRequest extends LoopOptions, PlanRequest {
  readonly options: RecoveryOptions;
  /** The synchronizer's ledger-time tolerance. A run that continues keeps it. */
  readonly toleranceSeconds?: number | undefined;
  readonly fill?: VaultFill | undefined;
  /** The choice from which `planFile` was made, if it is known. Repeating it continues the run. */
  readonly plannedChoice?: PlanRequest['choice'] | undefined;
}

/** What a recovery from a copy adds to a run. */
interface VaultFill {
  /** Called after the confirmation, and before the first record. */
  readonly begin: () => Promise<void>;
  readonly addStep: (recovery: Recovery) => Recovery;
}

/** A run whose steps are built, and whose record is open in memory. */
export interface OpenedRun {
  readonly loaded: LoadedPlan;
  /** The node in whose log the records are. */
  readonly node: NodeName;
  readonly recovery: Recovery;
  readonly journal: Journal;
  readonly isContinued: boolean;
}

/** What a request leads to, given the records. */
interface Task {
  readonly kind: 'recovery' | 'undo';
  /** For an undo, it has the digest of the undo. */
  readonly loaded: LoadedPlan;
  /** The run that this one continues. */
  readonly continues?: RunEntry | undefined;
  /** The run that a new undo takes the place of. */
  readonly undone?: RunEntry;
}

/** Builds the steps, and refuses whatever the records or the request rule out. Stores nothing. */
export async function openRun(ctx: Context, given: LoadedPlan, request: OpenRequest): Promise<OpenedRun> {
  assertSameNetwork(ctx, given.plan);
  const runs = await listLastRuns(ctx);
  const isUndo = request.undo === true || hasOpenUndo(runs, given);
  const task = await (isUndo ? findUndoTask(ctx, given, runs) : findRecoveryTask(ctx, given, runs));
  const { loaded, continues } = task;

  if (continues !== undefined && isOpenRun(continues) && isRunOfOldRelease(continues.run))
    throw new UsageError(
      `a release before 0.12.0 has begun the unfinished recovery of ${continues.node}`,
      'Finish it with Ledgerhold 0.12.0, or give it up with `ledgerhold restore run --abandon`, and recover again.',
    );

  const options = resolveOptions(ctx, loaded.plan, request, continues);
  const recovery = await buildSteps(ctx, task, request, options);
  const node = chooseRecordingNode(ctx, task, recovery);

  await assertNoConflict(ctx, task, selectOpenRuns(runs, recovery.nodes), request);
  checkNamedSteps(ctx, recovery, request);
  await assertCorrectionsUsable(ctx, task, request);
  await assertDeploymentsUsable(ctx, recovery, [...(request.done ?? []), ...listStepsDoneByOthers(continues)]);

  const turn = runs.find((each) => each.node === node)?.run.turn ?? 0;
  const record = { turn, ...beginRecord(ctx, task, recovery, request), ...continues?.run };
  const journal = openJournal(ctx, {
    node,
    plan: loaded.digest,
    run: { ...record, state: 'running', file: ctx.resolvePath(loaded.file), options },
  });

  const notes = openNotes(journal.record);
  if (request.toleranceSeconds !== undefined) notes.set(TOLERANCE_SECONDS, request.toleranceSeconds);
  if (task.kind === 'recovery') noteChanges(notes, loaded.nodePlans);
  ctx.databaseAccess?.keepIn(notes);
  return { loaded, node, recovery, journal, isContinued: continues !== undefined };
}

const findRun = (runs: readonly RunEntry[], digest: Sha256): RunEntry | undefined =>
  runs.find(({ plan, run }) => plan === digest && run.state !== 'abandoned');

/** In whatever state it is. */
const findUndoOf = (runs: readonly RunEntry[], { digest }: LoadedPlan): RunEntry | undefined =>
  runs.find(({ run }) => openNotes(run).get(UNDONE_PLAN) === digest);

/** An open undo continues also without `--undo`. */
function hasOpenUndo(runs: readonly RunEntry[], given: LoadedPlan): boolean {
  const undo = findUndoOf(runs, given);
  return undo !== undefined && isOpenRun(undo);
}

async function findRecoveryTask(ctx: Context, loaded: LoadedPlan, runs: readonly RunEntry[]): Promise<Task> {
  const continues = findRun(runs, loaded.digest);
  if (continues !== undefined) await assertRunTrusted(ctx, continues);
  return { kind: 'recovery', loaded, continues };
}

async function findUndoTask(ctx: Context, given: LoadedPlan, runs: readonly RunEntry[]): Promise<Task> {
  const loaded = { ...given, digest: toUndoDigest(given.digest), undoes: given.digest };

  const continues = findRun(runs, loaded.digest);
  if (continues !== undefined) {
    await assertRunTrusted(ctx, continues);
    return { kind: 'undo', loaded, continues };
  }

  // After an abandoned undo, the node's last record is that of the undo, and not that of the recovery.
  const undone = findUndoOf(runs, given) ?? runs.find(({ plan }) => plan === given.digest);
  if (undone === undefined)
    throw new UsageError(`${given.file} is not the plan of a node’s last recovery`, 'Leave the plan out.');

  await assertRunTrusted(ctx, undone);
  assertUndoable(ctx, given, undone);
  return { kind: 'undo', loaded, undone };
}

function resolveOptions(ctx: Context, plan: RunnablePlan, request: OpenRequest, earlier?: RunEntry): RecoveryOptions {
  const isOwnPlan = request.planFile === undefined && request.undo !== true;
  const own = isOwnPlan ? keepPointChoice(ctx, plan, request.choice) : {};
  const { corrections = [] } = groupCorrections(request.choice.use);
  assertOptions({ use: corrections }, ctx.config);
  // Accepting one more hazard must not withdraw those that have shaped the run's steps.
  const accept = [...new Set([...(earlier?.run.options.accept ?? []), ...(request.options?.accept ?? [])])];
  // The data step checks the disk again, also if the run continues without this `--done`.
  if (request.done?.includes(ROOM_CONDITION) === true && !accept.includes(LOW_DISK)) accept.push(LOW_DISK);
  const options = { ...(earlier?.run.options ?? own), ...request.options, ...(accept.length > 0 && { accept }) };
  return corrections.length === 0 ? options : addCorrections(options, corrections);
}

/** They also apply to the plan that the run makes when it chooses its points in time again. */
function addCorrections(options: RecoveryOptions, corrections: readonly string[]): RecoveryOptions {
  const { classes, points } = options;
  return {
    ...options,
    classes: mergeChoices(classes, corrections),
    ...(points && { points: { ...points, use: mergeChoices(points.use, corrections) } }),
  };
}

async function assertCorrectionsUsable(ctx: Context, { loaded, continues }: Task, request: OpenRequest): Promise<void> {
  const { corrections: given = [] } = groupCorrections(request.choice.use);
  const earlier = continues?.run.options.classes ?? [];

  const isInPlan = continues === undefined && request.planFile === undefined;
  // Each invocation of the workflow repeats its input.
  const isRecorded = mergeChoices(earlier, given).join() === earlier.join();
  if (isInPlan || isRecorded) return;

  await assertCorrections({ ctx, done: request.done }, loaded.nodePlans, { earlier, given });
}

async function buildSteps(
  ctx: Context,
  { kind, loaded }: Task,
  { identity, fill }: OpenRequest,
  options: RecoveryOptions,
): Promise<Recovery> {
  const { plan, file, nodePlans } = loaded;
  const source = { ctx, vault: await openVaultOfPlan(ctx, plan), identity, options };

  const recovery = await (kind === 'undo' ? buildUndo(source, loaded) : buildRecovery(source, plan, file, nodePlans));
  return watchScaledNodes(fill?.addStep(recovery) ?? recovery);
}

/** The node in whose log the records are. Throws unless the config has every node of the recovery. */
function chooseRecordingNode(ctx: Context, { continues, undone }: Task, { nodes }: Recovery): NodeName {
  const { config } = ctx;
  const configured = nodes.map((name) => requireNamedOrOnlyNode(config, name).name);
  const first = configured[0] ?? requireNamedOrOnlyNode(config, undefined).name;
  return (continues ?? undone)?.node ?? getCurrentName(ctx, first);
}

/** `openRuns`: the unfinished runs that have one of the nodes. */
async function assertNoConflict(
  ctx: Context,
  { loaded, continues, undone }: Task,
  openRuns: readonly RunEntry[],
  { takeOver }: OpenRequest,
): Promise<void> {
  if (continues?.run.state === 'finished')
    throw new PlanOutdated(
      `it was carried out already, at ${continues.at}`,
      'To recover again, run `ledgerhold restore run` without a plan.',
    );

  for (const open of openRuns) {
    await assertNotRunning(ctx, open, takeOver);
    if (open !== continues && open !== undone)
      throw new RecoveryConflict(
        `the unfinished recovery of ${open.node} has another plan than ${loaded.file}, or that was edited`,
        'use its plan unchanged',
      );
  }
}

/** The fields with which a new run starts. */
function beginRecord(
  { clock }: Context,
  { loaded, undone }: Task,
  recovery: Recovery,
  { choice, plannedChoice = choice }: OpenRequest,
): Pick<RunRecord, 'holder' | 'nodes' | 'startedAt' | 'steps' | 'notes'> {
  const nodes = [...(undone?.run.nodes ?? recovery.nodes)];
  const record = { holder: '', nodes, startedAt: toInstant(clock.now()), steps: [], notes: {} };

  const notes = openNotes(record);
  notes.set(REQUESTED_CHOICE, describeChoice(plannedChoice));
  if (loaded.undoes !== undefined) notes.set(UNDONE_PLAN, loaded.undoes);
  if (undone !== undefined) noteUndoLoss(notes, undone);
  return record;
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
