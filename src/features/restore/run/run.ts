import { runBestEffort } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import type { RunFindings } from '#core/restore/notices.ts';
import { concludeRun } from '#core/restore/outcome.ts';
import { findOutcome, isPausingBackups, PAUSE_STEP, type RunRecord } from '#core/restore/run-record.ts';
import { hasStartedNode } from '#core/restore/step-states.ts';
import type { CheckedStep } from '#core/restore/steps.ts';
import { describeChanges } from '#core/rotation/inventory.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Context } from '../../shared/context.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { createDatabaseAccess } from '../../shared/logins/database-access.ts';
import { Yielded } from '../../shared/system/invocation.ts';
import { warnOfExpiringCredentials } from '../../shared/transfer/expiring-credentials.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { Inspection, Recovery, Run } from '../contracts/recovery.ts';
import type { ApplyResult } from '../contracts/results.ts';
import type { PendingStep } from '../loop/result.ts';
import { closeRecovery } from '../records/open-recovery.ts';
import { PlanOutdated } from '../shared/errors.ts';
import type { FenceConfirmation } from '../shared/fence-statement.ts';
import { protectDeliveredCopy } from '../shared/read-only.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';
import { readOrWarn } from '../shared/unread.ts';
import { pauseBackups } from '../steps/backups.ts';
import { PlanSuperseded } from '../steps/points.ts';
import { type ActionOptions, createRun } from './actions.ts';
import { choosePlan, findOpenRun } from './choose-plan.ts';
import { listClosingItems, recordProvenSets, withRecoveryHold } from './conclusion.ts';
import { checkWithoutChange } from './dry-run.ts';
import { type OpenedRun, type OpenRequest, openRun } from './open-run.ts';
import { type LoadedPlan, loadPlan, openVaultOfPlan, packPlan, withScratchFolder } from './plans.ts';
import { runRecordedSteps } from './progress.ts';
import { keepNewNames, replacePlan, reviseNames } from './replan.ts';
import { warnOfStartBlocks } from './start-block.ts';

/** How long to wait for one command, or for the node. */
export const DEFAULT_TIMEOUT_SECONDS = 1800;

export interface RunRequest extends OpenRequest, ActionOptions {
  /** Make the checks, and change nothing. Nobody is asked to confirm. */
  readonly dryRun?: boolean | undefined;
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
  /** Of a finished run. The recovery's `after` has their messages. */
  readonly findings?: RunFindings;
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

/** An opened run, with the context and the request of this runner. */
interface RunJob extends OpenedRun {
  readonly ctx: Context;
  readonly request: RunRequest;
}

/** How the steps of one plan have ended. `isWider`: the new plan restores databases that nobody was asked about. */
type PlanEnd =
  | { readonly kind: 'finished' }
  | { readonly kind: 'stopped'; readonly pending: PendingStep }
  | { readonly kind: 'replaced'; readonly file: string; readonly isWider: boolean };

/** `given`: the confirmation of the plan that this one replaces. */
async function carryOutPlan(
  ctx: Context,
  loaded: LoadedPlan,
  request: RunRequest,
  given?: FenceConfirmation,
): Promise<RunResult> {
  if (given === undefined)
    await warnOfExpiringCredentials(ctx, [await openVaultOfPlan(ctx, loaded.plan), await ctx.openVault()]);

  const opened = { ...(await openRun(ctx, loaded, request)), ctx, request };
  const [job, inspections] = await inspectAccess(opened, given !== undefined);
  if (request.dryRun === true) return previewRun(job, inspections);

  const { recovery, journal, isContinued } = job;
  const fenced = given ?? (await request.confirm(recovery, isContinued));
  await request.fill?.begin();
  const { run, applied } = await beginRun(job, fenced);
  const end = await advanceRun(job, run);

  switch (end.kind) {
    case 'finished':
      return { ...(await finishRun(job, run)), applied };
    case 'stopped':
      await journal.save({ state: 'stopped' });
      return { status: 'WAITING', recovery, record: journal.record, applied, pending: end.pending };
    case 'replaced': {
      const isUninterrupted = !end.isWider && (request.isUninterrupted ?? !isContinued);
      const again = { ...request, planFile: end.file, choice: {}, isUninterrupted };
      return carryOutPlan(ctx, await loadPlan(ctx, end.file), again, end.isWider ? undefined : fenced);
    }
  }
}

/** Adds to the summary what this runner can read and do, unless the first change is made or confirmed. */
async function inspectAccess(job: RunJob, isConfirmed: boolean): Promise<[RunJob, Inspection[]]> {
  const { ctx, request, recovery, journal } = job;
  const { record } = journal;
  if (request.dryRun !== true && (isConfirmed || findOutcome(record, PAUSE_STEP) !== undefined)) return [job, []];
  const state = { ctx, identity: request.identity, notes: openNotes(record), done: request.done };
  const inspections = await mapConcurrent(recovery.inspections ?? [], (inspect) => inspect(state));
  const summary = [...recovery.summary, ...inspections.flatMap((each) => each.summary)];
  return [{ ...job, recovery: { ...recovery, summary } }, inspections];
}

async function previewRun(job: RunJob, inspections: readonly Inspection[]): Promise<RunResult> {
  const { ctx, request, recovery, journal } = job;
  const { record } = journal;
  if (isAskedForNewNames(job) && (await reviseNames(job.loaded.nodePlans)) !== undefined)
    ctx.report({
      type: 'warning',
      message:
        'with --new-names, the recovery leaves out the renames below, and asks you to switch the node to the new endpoints',
    });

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
async function beginRun({ ctx, request, loaded, recovery, journal, isContinued }: RunJob, fenced: FenceConfirmation) {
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

/** Runs the steps. If they fail, the record says whether the run can continue. */
async function advanceRun(job: RunJob, run: Run): Promise<PlanEnd> {
  const { recovery, journal, isContinued } = job;
  try {
    return await runOrReplacePlan(job, run);
  } catch (error) {
    if (error instanceof Yielded) throw error;

    // A run that has failed its first checks leaves nothing to continue, and must not stand in the way of a better plan.
    const isUnbegun = journal.record.steps.every(
      ({ id }) => !isContinued && recovery.steps.find((step) => step.id === id)?.phase === 'check',
    );
    await runBestEffort(() => journal.save({ state: isUnbegun ? 'abandoned' : 'stopped' }));
    if (error instanceof PlanOutdated && !isUnbegun) throw new RecoveryConflict(error.message);
    throw error;
  }
}

/** A new plan has taken the option into account already, and a node that has started keeps its endpoints. */
const isAskedForNewNames = ({ request, loaded, journal, isContinued }: RunJob): boolean =>
  request.choice.newNames === true && isContinued && loaded.undoes === undefined && !hasStartedNode(journal.record);

async function runOrReplacePlan(job: RunJob, run: Run): Promise<PlanEnd> {
  const { ctx, request, loaded, node, recovery, journal } = job;
  const open = { ...loaded, node, steps: recovery.steps, journal, identity: request.identity };

  const revised = isAskedForNewNames(job) ? await keepNewNames(ctx, open) : undefined;
  if (revised !== undefined) return { kind: 'replaced', ...revised };

  try {
    const pending = await runRecordedSteps(withRecoveryHold(recovery, journal.record), run, journal, request);
    return pending === undefined ? { kind: 'finished' } : { kind: 'stopped', pending };
  } catch (error) {
    if (!(error instanceof PlanSuperseded)) throw error;

    return { kind: 'replaced', ...(await replacePlan(ctx, open, error)) };
  }
}

async function finishRun({ ctx, loaded, recovery, journal }: RunJob, run: Run): Promise<Omit<RunResult, 'applied'>> {
  const { record } = journal;
  await journal.save(concludeRun(recovery.steps, record));
  await recordProvenSets(ctx, loaded.nodePlans, record);
  const findings = (await recovery.listFindings?.(run)) ?? { notices: [] };
  const after = await listClosingItems(recovery, run, record, findings);
  return { status: 'RECOVERED', recovery: { ...recovery, after }, record, findings };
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
  await warnOfStartBlocks(ctx, record.nodes);
  const loaded = await readOrWarn(ctx, 'which keys and packages the restored backup lacks', () =>
    loadPlan(ctx, open.run.file),
  );
  if (loaded !== undefined) warnOfAdditions(ctx, loaded);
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
