import { ConfigMissing } from '#config/missing.ts';
import { isExecutionArn } from '#core/aws/executions.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { listPlacedComponents } from '#core/restore/targets.ts';
import { OrderViolated } from '#core/sets/positions.ts';
import { type BaseContext, type Context, createContext, type VaultContext } from '../../shared/context.ts';
import { type Recording, withRecording } from '../../shared/evidence/recording.ts';
import { warnOfExpiringCredentials } from '../../shared/transfer/expiring-credentials.ts';
import { refuseOptions, UsageError, warnOfIgnoredOptions } from '../../shared/usage-error.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import type { ApplyResult } from '../contracts/results.ts';
import type { ApplyRequest, Operation, RestoreTarget, SetJob } from '../contracts/target.ts';
import { listKindsOfPlan, replaceClaims, waitForVolumeDatabases } from '../kinds/kinds.ts';
import { isOwnPlan, loadOwnRestore } from '../ledgers/own-restore.ts';
import { resolveNamesOfPlan } from '../plan/former-names.ts';
import { markRestored, markUndone } from '../records/adoption.ts';
import { assertNotRunning, findOpenRecovery } from '../records/open-recovery.ts';
import { ApprovalMissing, assertApproved } from '../shared/approval.ts';
import { RestoredDiffers } from '../shared/errors.ts';
import { type AnyPlan, readPlan } from '../shared/plan-file.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';
import { prepareSetJob } from './set-job.ts';

/**
 * Applies a restore plan, previews it, or undoes it. After an interruption, the same request continues the restore.
 * Only a ledger's own plan works without the config.
 */
export async function applyRestore(base: VaultContext, request: ApplyRequest): Promise<ApplyResult> {
  if (request.dryRun === true) return runRequest(base, request);
  return withRecording(base, 'restore apply', async (ctx, recording) => {
    const result = await runRequest(ctx, request).catch((error: unknown) => {
      recordFork(recording, request.plan, error);
      throw error;
    });
    // A plan that had nothing to load is not recorded.
    if (result.status !== 'restored' || !recording.hasChecked()) return result;
    if (request.onProven === undefined) recording.add(result.plan.node, { kind: 'restore', seq: result.plan.seq });
    else request.onProven();
    return result;
  });
}

/** Like `applyRestore`, with the warning that a recovery gives before it stops the node. */
export async function applyRestoreByItself(ctx: VaultContext, request: ApplyRequest): Promise<ApplyResult> {
  if (request.undo !== true) await warnOfExpiringCredentials(ctx, [await openPlanVault(ctx, request.plan)]);
  return applyRestore(await resolveNamesOfPlan(ctx, request.plan), request);
}

/** Only a fork is recorded as the backup's failure: any other cause may be in the server or the config. */
function recordFork({ add }: Recording<VaultContext>, plan: AnyPlan, error: unknown): void {
  if (isOwnPlan(plan) || !(error instanceof RestoredDiffers && error.cause instanceof OrderViolated)) return;
  const isFromLog = listRdsTargets(plan).some(([, { log }]) => log !== undefined);
  if (!isFromLog) add(plan.node, { kind: 'restore', seq: plan.seq, failure: error.cause.message });
}

async function runRequest(ctx: VaultContext, request: ApplyRequest): Promise<ApplyResult> {
  const { plan } = request;
  await assertRequestSuitsPlan(ctx, request);
  if (isOwnPlan(plan)) return previewOrApply((await loadOwnRestore(ctx)).data, { ctx, plan, request });
  warnOfIgnoredOptions(ctx, request.chain ?? {}, 'this plan does not restore a chain');
  const job = await prepareSetJob(requireConfig(ctx), plan, request);
  if (request.dryRun !== true) await assertNoWorkflowRunning(job);
  const target = requireRestoreTarget(plan);
  const result = await (request.undo === true ? previewOrApply(requireUndo(target), job) : restore(target, job));
  if (request.dryRun !== true)
    await (request.undo === true ? markUndone : markRestored)(job.guard, plan.node, listPlacedComponents(plan));
  return result;
}

async function assertNoWorkflowRunning({ ctx, plan }: SetJob): Promise<void> {
  if (ctx.config.aws === undefined) return;
  const open = await readUnlessVaultLost(ctx.openVault, () => findOpenRecovery(ctx, plan.node));
  if (open !== undefined && isExecutionArn(open.run.holder)) await assertNotRunning(ctx, open);
}

async function restore(target: RestoreTarget<SetJob>, job: SetJob): Promise<ApplyResult> {
  const { request } = job;
  await assertApprovedOrWarnOnDryRun(job);
  if (request.replaceClaims === true) {
    await replaceClaims(job);
    if (request.dryRun !== true) await waitForVolumeDatabases(job);
  }
  return previewOrApply(target, job);
}

/** Reads a plan file, and rejects if the request does not suit it. Needs no config: the plan decides if one is needed. */
export async function readPlanToApply(ctx: BaseContext, request: Omit<ApplyRequest, 'plan'>): Promise<AnyPlan> {
  const plan = await readPlan(ctx, request.planFile);
  await assertRequestSuitsPlan(ctx, { ...request, plan });
  return plan;
}

/** Refuses options of `restore plan` that choose something else: the user would not get what they have named. */
export function assertChoiceMatchesPlan(
  plan: AnyPlan,
  { only, set, node }: Readonly<Record<'only' | 'set' | 'node', string | undefined>>,
): void {
  const sets = ['latest', ...(isOwnPlan(plan) ? [] : [plan.set, String(plan.seq)])];
  const replaced = isOwnPlan(plan) ? [] : listPlacedComponents(plan);
  refuseOptions(
    {
      only: replaced.length === 1 && replaced[0]?.component === only ? undefined : only,
      set: sets.includes(set ?? '') ? undefined : set,
      node: node === plan.node ? undefined : node,
    },
    'does not change what a plan restores',
    'Leave it out, or give it to `ledgerhold restore plan` for a new plan.',
  );
}

function requireRestoreTarget(plan: RestorePlan): RestoreTarget<SetJob> {
  const [target] = listKindsOfPlan(plan).flatMap(({ data }) => data ?? []);
  if (target !== undefined) return target;
  throw new UsageError(
    'the plan restores no database, because it was made without the config',
    'Make a plan with the config, or get the files.',
  );
}

const previewOrApply = <Job extends { readonly request: ApplyRequest }>(target: Operation<Job>, job: Job) =>
  job.request.dryRun === true ? target.preview(job) : target.apply(job);

function requireUndo<Job>({ undo }: RestoreTarget<Job>): Operation<Job> {
  if ('apply' in undo) return undo;
  throw new UsageError(undo.whyNot, undo.remedy);
}

async function assertRequestSuitsPlan(ctx: BaseContext, request: ApplyRequest): Promise<void> {
  const { plan } = request;
  if (isOwnPlan(plan)) {
    const { assertRequest, data } = await loadOwnRestore(ctx);
    assertRequest(request);
    if (request.undo === true) requireUndo(data);
    return;
  }
  refuseOptions(
    { to: request.chain?.datadir },
    'is for the plan of a chain',
    'Leave it out: this plan says what is restored, and where.',
  );
  requireRestoreTarget(plan);
}

function requireConfig(ctx: VaultContext): Context {
  const loaded = ctx.findConfig();
  if (loaded !== undefined) return createContext(ctx, loaded, ctx.access);
  throw new ConfigMissing('this plan cannot be applied without the config', 'Name it with --config FILE.');
}

/** Rejects with `ApprovalMissing`. A dry run only warns. */
async function assertApprovedOrWarnOnDryRun({ ctx, plan, request, options }: SetJob): Promise<void> {
  try {
    await assertApproved(plan, ctx.config.restore?.people ?? 1, ctx.actor, options);
  } catch (error) {
    if (request.dryRun !== true || !(error instanceof ApprovalMissing)) throw error;
    ctx.report({ type: 'warning', message: `${error.message}. ${error.remedy}` });
  }
}
