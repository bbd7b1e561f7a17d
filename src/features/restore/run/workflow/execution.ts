import type { Config } from '#config/schema.ts';
import type { Sha256 } from '#core/names.ts';
import { readCheckpoint } from '#core/restore/checkpoint.ts';
import { groupCorrections } from '#core/restore/corrections.ts';
import { findOutcome, isUndoRun, PAUSE_STEP, type RunRecord } from '#core/restore/run-record.ts';
import {
  buildWorkflowInput,
  findChoiceKey,
  RecoveryInputInvalid,
  type WorkflowInput,
  type WorkflowReport,
} from '#core/restore/workflow.ts';
import type { Context } from '#features/shared/context.ts';
import type { Invocation } from '#features/shared/system/invocation.ts';
import type { Recovery } from '../../contracts/recovery.ts';
import { listRequestedNodes, type RestorePlanRequest } from '../../contracts/request.ts';
import { NETWORK_PLAN_FILE } from '../../plan/network/plan-folder.ts';
import { isOpenRun, listLastRuns, type RunEntry, readLastRun } from '../../records/journal.ts';
import { assertNotRunning, explainStaleness, selectOpenRuns } from '../../records/open-recovery.ts';
import { RecoveryConflict } from '../../shared/run-errors.ts';
import { assertNewestSignerKnown } from '../../shared/unknown-signer.ts';
import { readOrWarn } from '../../shared/unread.ts';
import { isOtherChoice, requireLastRun } from '../choose-plan.ts';
import { findPlanFile, loadPlan, toUndoDigest, writePlans } from '../plans.ts';
import { abandonRecovery, DEFAULT_TIMEOUT_SECONDS, type RunRequest, runRecovery } from '../run.ts';
import { describeRunningNodes } from '../running.ts';
import { explainNoUndo } from '../undo.ts';
import {
  describeAbandoned,
  describeDryRun,
  describeRecovered,
  describeWait,
  describeWiderPlan,
  toFindingFields,
} from './report.ts';
import { assertRecoveredByWorkflow } from './scope.ts';
import { readStoredPlan, type StoredPlan, storePlan } from './stored-plans.ts';

/** What one invocation works with. */
export interface Job {
  readonly ctx: Context & { readonly invocation: Invocation };
  /** The stack's config, with all deployments. */
  readonly deployed: Config;
  readonly input: WorkflowInput;
  readonly reloadContext: () => Promise<Context>;
  /** Default: that of `restore run --stay`. */
  readonly staySeconds?: number | undefined;
  /** Warns of what the checks find before a new plan. */
  readonly assess: (ctx: Context, choice: RestorePlanRequest) => Promise<unknown>;
}

const PLAN_HOURS = 24;

/** No failure: the plan has grown, and nobody has confirmed that. */
class PlanWidened extends Error {
  readonly recovery: Recovery;
  constructor(recovery: Recovery) {
    super();
    this.recovery = recovery;
  }
}

function buildRequest({ ctx, input, reloadContext, staySeconds }: Job): RunRequest {
  const { done, skip, takeOver, undo, newNames, fencedBy, because } = input;
  const use = groupCorrections(input.use).corrections;
  return {
    choice: { ...(use && { use }), ...(newNames === true && { newNames }) },
    options: {},
    identity: 'kms',
    timeoutSeconds: DEFAULT_TIMEOUT_SECONDS,
    staySeconds,
    done,
    skip,
    takeOver,
    undo,
    reloadContext,
    confirm: async (recovery) => {
      assertRecoveredByWorkflow(ctx, recovery.nodes);
      if (ctx.invocation.checkpoint.isPlanWider === true) throw new PlanWidened(recovery);
      return { by: fencedBy, because };
    },
  };
}

/** Makes the checks of a new or an open recovery, and stores a new plan. */
export async function runDryRun(job: Job): Promise<WorkflowReport> {
  const { ctx, input } = job;
  const { plan: _, done, skip, takeOver, undo, fencedBy, because, ...choice } = input;
  const names = listRequestedNodes(input) ?? [];
  assertRecoveredByWorkflow(ctx, names);
  const [open] = undo ? [await requireLastRun(ctx, input)] : selectOpenRuns(await listLastRuns(ctx), names);
  const request = { ...buildRequest(job), dryRun: true };
  const result = await runRecovery(ctx, {
    ...request,
    ...(open === undefined ? { choice: { ...choice, out: 'plan' } } : { planFile: await findOpenPlan(job, open) }),
    onPlan: () => job.assess(ctx, choice).then(() => assertNewestSignerKnown(ctx, choice)),
  });
  const { recovery, record } = result;
  assertRecoveredByWorkflow(ctx, recovery.nodes);
  const loaded = await loadPlan(ctx, record.file);
  if (open === undefined) {
    for (const message of await describeRunningNodes(ctx, recovery)) ctx.report({ type: 'warning', message });
    await storePlan(ctx, loaded, record, choice);
  }
  const kept = { done, skip, takeOver, fencedBy, because, ...(open && request.choice) };
  const digest = isUndoRun(record) ? toUndoDigest(loaded.digest) : loaded.digest;
  return describeDryRun(ctx, result, toInput(record, digest, { resume: open?.run.turn, ...kept }));
}

async function findOpenPlan({ ctx, input }: Job, open: RunEntry): Promise<string> {
  if (isOpenRun(open)) await assertNotRunning(ctx, open, input.takeOver);
  if (input.undo) return findPlanFile(ctx, open, 'kms');
  const unfinished = `a recovery of ${open.node} is unfinished since ${open.at}`;
  const key = findChoiceKey(input);
  if (key !== undefined && isOtherChoice(input, open))
    throw new RecoveryConflict(`${unfinished}, so "${key}" cannot apply`, 'give only its node');
  const doubt = await explainStaleness(ctx, open);
  if (doubt !== undefined)
    ctx.report({ type: 'warning', message: `${unfinished}, and ${doubt}. After a new loss, abandon it first` });
  return findPlanFile(ctx, open, 'kms');
}

const toInput = (record: RunRecord, plan: Sha256, more: object): WorkflowInput =>
  buildWorkflowInput({ node: record.nodes[0], undo: isUndoRun(record) || undefined, plan, fenced: true, ...more });

export async function abandon({ ctx, input }: Job): Promise<WorkflowReport> {
  const names = listRequestedNodes(input) ?? [];
  assertRecoveredByWorkflow(ctx, names);
  const last = await findOwnRun(ctx);
  // The invocation that gave it up may have died before it could answer.
  if (last === undefined) await abandonRecovery(ctx, { choice: { lost: names }, takeOver: input.takeOver });
  const entry = last ?? (await requireLastRun(ctx, input));
  return describeAbandoned(entry.run, await mayUndo(ctx, entry));
}

export async function findOwnRun(ctx: Job['ctx']): Promise<RunEntry | undefined> {
  const runs = await listLastRuns(ctx);
  return runs.find(({ run }) => run.holder === ctx.invocation.execution);
}

async function mayUndo(ctx: Context, entry: RunEntry): Promise<boolean> {
  const load = async () => loadPlan(ctx, await findPlanFile(ctx, entry, 'kms'));
  const loaded = await readOrWarn(ctx, 'whether this recovery can be undone', load);
  return loaded !== undefined && explainNoUndo(ctx, loaded, entry) === undefined;
}

/** The input that continues after this record. The checks before the first change are repeated, and need their answers. */
export function toResumeInput({ plan, run }: RunEntry, input: WorkflowInput): WorkflowInput {
  const { done, skip, fencedBy, because } = input;
  const isUnderWay = findOutcome(run, PAUSE_STEP) !== undefined;
  return toInput(run, plan, { resume: run.turn, done: isUnderWay ? undefined : done, skip, fencedBy, because });
}

/** Runs the recovery loop. Rejects with `Yielded` when the invocation's time is up. */
export async function carryOut(job: Job, digest: Sha256): Promise<WorkflowReport> {
  const { ctx, input } = job;
  const node = String(input.node);
  assertRecoveredByWorkflow(ctx, [node]);
  const last = await readLastRun(ctx, node);
  const own = last?.run.holder === ctx.invocation.execution ? last : undefined;
  // The invocation that finished has died before it could answer.
  if (own?.run.state === 'finished') return describeRecovered(ctx, own, await mayUndo(ctx, own));
  const isContinued = own !== undefined && isOpenRun(own);
  if (isContinued) Object.assign(ctx.invocation.checkpoint, readCheckpoint(own.run));
  const plan = isContinued
    ? { planFile: await findPlanFile(ctx, own, 'kms') }
    : await findConfirmedPlan(job, digest, last);
  const result = await runRecovery(ctx, { ...buildRequest(job), ...plan }).catch((error: unknown) => {
    if (!(error instanceof PlanWidened)) throw error;
    return error;
  });
  // The run may have replaced its plan.
  const entry = await readLastRun(ctx, node);
  if (entry === undefined) throw new TypeError('a recovery without a record');
  if (result instanceof PlanWidened) return describeWiderPlan(result.recovery, toResumeInput(entry, input));
  if (result.pending === undefined)
    return {
      ...describeRecovered(ctx, entry, await mayUndo(ctx, entry), result.recovery.after),
      ...toFindingFields(result),
    };

  // Approvers name a plan by its digest, and no dry run has stored one that the run has revised.
  const needsApproval = result.pending.step.id === 'approve' && entry.plan !== digest;
  if (needsApproval) await storePlan(ctx, await loadPlan(ctx, entry.run.file), entry.run, { node });
  return describeWait(ctx, job.deployed, result.pending, toResumeInput(entry, input));
}

const getUndoDigest = ({ plan, run }: RunEntry): Sha256 => (isUndoRun(run) ? plan : toUndoDigest(plan));

/** The plan that the input confirms: the one that a dry run has stored, or that of the recovery which it resumes. */
async function findConfirmedPlan(
  job: Job,
  digest: Sha256,
  last: RunEntry | undefined,
): Promise<Partial<Pick<RunRequest, 'planFile' | 'options' | 'plannedChoice'>>> {
  const { ctx, input } = job;
  const stored = input.resume === undefined ? await readStoredPlan(ctx, digest) : undefined;
  if (last !== undefined) await assertInputCurrent(job, last, input.resume ?? stored?.turn);

  if (stored === undefined) return { planFile: await findResumedPlanFile(job, digest, last) };

  assertStoredPlanApplies(job, stored);
  const name = 'restores' in stored.plans[0] ? NETWORK_PLAN_FILE : 'plan.json';
  const planFile = await writePlans(ctx, stored.plans, 'restore-', name);
  return { planFile, options: stored.options, plannedChoice: stored.choice };
}

/** An input applies only to the state of the node's records for which it was issued. */
async function assertInputCurrent({ ctx, input }: Job, last: RunEntry, issuedTurn: number | undefined): Promise<void> {
  const isSameTurn = last.run.turn === issuedTurn;
  // An execution's own record of failed first checks does not use up its input.
  const isOwnRecord = last.run.holder === ctx.actor;
  if (isSameTurn || isOwnRecord) return;

  if (isOpenRun(last)) await assertNotRunning(ctx, last, input.takeOver);
  const event = isOpenRun(last) ? 'worked on' : last.run.state;
  throw new RecoveryInputInvalid(
    `this input is outdated: ${last.by} has ${event} a recovery of ${last.node} at ${last.at}`,
  );
}

/** An undo may follow a recovery in any state. Otherwise the recovery must be open. */
async function findResumedPlanFile({ ctx, input }: Job, digest: Sha256, last: RunEntry | undefined): Promise<string> {
  const isMeant = (entry: RunEntry): boolean =>
    input.undo ? getUndoDigest(entry) === digest : entry.plan === digest && isOpenRun(entry);
  if (last === undefined || !isMeant(last))
    throw new RecoveryInputInvalid(`${input.node} has no open recovery with the plan ${digest}`);

  return findPlanFile(ctx, last, 'kms');
}

function assertStoredPlanApplies({ ctx, input }: Job, { node, plans: [plan] }: StoredPlan): void {
  if (input.undo) throw new RecoveryInputInvalid('this input recovers, and cannot undo');

  const ageMilliseconds = ctx.clock.now().getTime() - Date.parse(plan.createdAt);
  if (ageMilliseconds > PLAN_HOURS * 3_600_000)
    throw new RecoveryInputInvalid(`this input is outdated: its plan is more than ${PLAN_HOURS} hours old`);

  if (node !== input.node) throw new RecoveryInputInvalid(`the plan is for ${node}, not ${input.node}`);
}
