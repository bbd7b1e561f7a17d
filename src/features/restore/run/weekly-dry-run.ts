import { join } from 'node:path';
import { findDenial } from '#core/aws/denial.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { NoSafeSet } from '#core/restore/objections.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import type { CheckedStep } from '#core/restore/steps.ts';
import { chooseDryRunResult, type DryRunResult, isNewFailure, PLAN_CHECK } from '#core/restore/weekly-dry-run.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import type { Context } from '../../shared/context.ts';
import { loadHooksOfAll } from '../../shared/ledger-table.ts';
import { createDatabaseAccess } from '../../shared/logins/database-access.ts';
import { PERMISSIONS_CHECK, type Recovery, type Run } from '../contracts/recovery.ts';
import { DeploymentUnusable } from '../deployment/control.ts';
import { listDeploymentObstacles } from '../deployment/open.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import { NodeLockedOut, NotReadyToRestore, NotTheOwner, PlanOutdated } from '../shared/errors.ts';
import { NetworkWouldFork } from '../survey/other-nodes.ts';
import { createRun } from './actions.ts';
import { findOpenRun } from './choose-plan.ts';
import { checkWithoutChange } from './dry-run.ts';
import { loadPlan, withScratchFolder } from './plans.ts';
import { keepPointChoice } from './replan.ts';
import { planBestRoute, RepairNeeded } from './route.ts';

declare module '../contracts/ledger.ts' {
  interface RestoreLedger {
    /** Whether a check refuses only because the node is not lost, as with a data directory that is in use. */
    readonly presumesLoss?: (error: unknown) => boolean;
  }
}

export interface WeeklyDryRunRequest {
  readonly node: string;
  readonly last: DryRunResult | undefined;
  /** The time limit of one attempt. There are at most two. */
  readonly seconds: number;
  readonly identity?: string;
}

/**
 * Makes the checks of `restore run --dry-run` for a node that runs. Stores nothing, takes no lock, and keeps its plan in a
 * temporary folder. Resolves to undefined during a recovery of the node, and rejects only if the signal aborts.
 */
export async function runWeeklyDryRun(ctx: Context, request: WeeklyDryRunRequest): Promise<DryRunResult | undefined> {
  const first = await attemptDryRun(ctx, request);
  // A backup that ends between two checks can fail one of them.
  const result = first !== undefined && isNewFailure(request.last, first) ? await attemptDryRun(ctx, request) : first;
  return result && chooseDryRunResult(request.last, result);
}

/** One check. It resolves to what it has seen, or rejects where a recovery would. */
interface Check {
  readonly id: string;
  readonly title: string;
  readonly run: () => Promise<readonly CheckedStep[]>;
}

async function attemptDryRun(base: Context, request: WeeklyDryRunRequest): Promise<DryRunResult | undefined> {
  const at = toInstant(base.clock.now());
  const attempt = (signal: AbortSignal) =>
    withScratchFolder('ledgerhold-plan-', async (folder) => {
      const access = { ...base.access, record: false };
      const ctx = { ...base, signal, access, report: () => {}, databaseAccess: createDatabaseAccess(base.childEnv) };
      if ((await findOpenRun(ctx, { node: request.node })) !== undefined) return undefined;

      return { at, ...(await runChecks(ctx, await planChecks(ctx, request, folder))) };
    });

  try {
    return await withTimeLimit(request.seconds, base.signal, attempt);
  } catch (error) {
    base.signal.throwIfAborted();
    return { at, ...judgeError({ id: PLAN_CHECK, title: 'Plan the recovery' }, error) };
  }
}

/** These ask for what is only done on the day: an approval, no further writes, and no other clients. */
const isForTheDay = ({ id }: { readonly id: string }): boolean => /^(approve|late-writes|(rds-)?clients-.+)$/.test(id);

async function planChecks(ctx: Context, { node, identity }: WeeklyDryRunRequest, folder: string): Promise<Check[]> {
  const { plan, file, nodePlans } = await loadPlan(ctx, await planBestRoute(ctx, { node, out: join(folder, 'plan') }));
  const options = keepPointChoice(ctx, plan, { node });
  const recovery = await buildRecovery({ ctx, vault: await ctx.openVault(), identity, options }, plan, file, nodePlans);

  const unbegun = { turn: 0, holder: '', state: 'running', steps: [], notes: {} } satisfies Partial<RunRecord>;
  const record = { ...unbegun, nodes: [...recovery.nodes], startedAt: toInstant(ctx.clock.now()), file, options };
  const notes = openNotes(record);
  ctx.databaseAccess?.keepIn(notes);
  const actions = createRun(ctx, { identity, timeoutSeconds: 0, reloadContext: async () => ctx }, {}, notes);
  const run = { ...actions, isDryRun: true };

  // Each runs alone, so that one which cannot be made hides no other.
  const checkOnly = (part: Partial<Recovery>) => () =>
    checkWithoutChange({ ...recovery, steps: [], preconditions: [], ...part }, run, record);
  const steps = recovery.steps.filter(({ phase }) => phase === 'check');
  const checks = [
    { id: 'deployment', title: `Check that ${node} can be stopped and started`, run: () => checkDeployment(ctx, node) },
    ...listInspections(recovery, run, nodePlans.flatMap(listRdsTargets).length > 0),
    ...steps.map((step) => ({ ...step, run: checkOnly({ steps: [step] }) })),
    ...(recovery.preconditions ?? []).map((condition) => ({
      id: condition.id,
      title: `Make sure that ${condition.title}`,
      run: checkOnly({ preconditions: [condition] }),
    })),
  ];
  return checks.filter((check) => !isForTheDay(check));
}

/** The workflow recovers with its own role. Whoever recovers on a machine has other permissions than the scheduler. */
function listInspections({ inspections = [] }: Recovery, run: Run, isInRds: boolean): Check[] {
  const isOwnRole = run.ctx.invocation !== undefined;
  const state = isOwnRole ? run : { ...run, done: [PERMISSIONS_CHECK] };
  const checks = inspections.map((inspect, index) => ({
    id: `inspection-${index + 1}`,
    title: 'Check the access to the servers',
    run: async () => (await inspect(state)).checks,
  }));
  if (isOwnRole || !isInRds) return checks;

  const about = { id: PERMISSIONS_CHECK, title: 'Check the permissions in RDS' };
  return [
    ...checks,
    { ...about, run: async () => [{ ...about, state: 'unknown', detail: 'they are the operator’s' }] },
  ];
}

/** A service has another `PATH` than an operator, and may see fewer folders. */
const UNSEEN_BY_SERVICE: readonly string[] = ['PROGRAM_MISSING', 'DEPLOYMENT_FOLDER_MISSING'];

async function checkDeployment(ctx: Context, node: string): Promise<CheckedStep[]> {
  const obstacles = (await listDeploymentObstacles(ctx, node)).filter(({ level }) => level === 'fail');
  const certain = obstacles.find(
    ({ isLocal, leavesToPerson, problem }) => !isLocal && !leavesToPerson && !UNSEEN_BY_SERVICE.includes(problem),
  );
  if (certain !== undefined)
    throw new DeploymentUnusable(`${node} cannot be stopped and started: ${certain.text}`, certain.remedy ?? '');

  const title = `Check that ${node} can be stopped and started`;
  return obstacles.map(({ text }) => ({ id: 'deployment', title, state: 'unknown', detail: text }));
}

type Findings = Omit<DryRunResult, 'at'>;

/** Ends at the first failure, as a recovery does. */
async function runChecks(ctx: Context, checks: readonly Check[]): Promise<Findings> {
  const protocols = ctx.config.nodes.map(({ protocol }) => protocol);
  const ledgers = await loadHooksOfAll(ctx.ledgers, 'restore', protocols);
  // The readers of a running source are always ahead of its backup.
  const presumesLoss = (error: unknown) =>
    error instanceof NetworkWouldFork || ledgers.some((ledger) => ledger.presumesLoss?.(error));

  const unchecked: Findings['unchecked'] = [];
  for (const check of checks) {
    ctx.signal.throwIfAborted();
    try {
      for (const { title, state, detail = 'only a person can tell' } of await check.run())
        if (state !== 'done') unchecked.push({ check: check.id, text: `${title}: ${detail}`, isLasting: false });
    } catch (error) {
      if (presumesLoss(error)) continue;

      const found = judgeError(check, error);
      if (found.failure !== undefined) return { failure: found.failure, unchecked };
      unchecked.push(...found.unchecked);
    }
  }
  return { unchecked };
}

/** A backup's login need not be able to restore, because an operator can name a superuser on the day. */
const MISSING_RIGHTS = [NotTheOwner, NotReadyToRestore, NodeLockedOut];

/** What fits together changes while nodes run. The check of the restore point has the alarm for a node without a backup. */
const UNDECIDED = [NoSafeSet, RepairNeeded, PlanOutdated];

/** Only a refusal or a violation is a failure. A missing key, secret or program is a `usage` error. */
function judgeError({ id, title }: Omit<Check, 'run'>, error: unknown): Findings {
  const toUnchecked = (isLasting: boolean): Findings => ({
    unchecked: [{ check: id, text: `${title}: ${getErrorMessage(error)}`, isLasting }],
  });
  if (!(error instanceof LedgerholdError) || UNDECIDED.some((each) => error instanceof each)) return toUnchecked(false);

  const { name, kind, message, remedy } = error;
  const lacksRight = findDenial(error) !== undefined || MISSING_RIGHTS.some((each) => error instanceof each);
  if (kind === 'usage' || lacksRight) return toUnchecked(true);

  const isRefusal = (kind === 'refused' || kind === 'violation') && error.means !== 'unread';
  return isRefusal ? { failure: { check: id, name, message, remedy }, unchecked: [] } : toUnchecked(false);
}
