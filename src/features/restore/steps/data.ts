import { tryRead } from '#core/errors.ts';
import { RESTORE_STATUS } from '#core/restore/notes/databases.ts';
import { getDatabaseNamesByComponent, getRestoreMarkIdentity, type RestorePlan } from '#core/restore/plan.ts';
import { findLatestRestorePoint } from '#core/restore/points.ts';
import { isMarkFromPlan, parseRestoreMark } from '#core/restore/state.ts';
import { cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import { listPlacedComponents } from '#core/restore/targets.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import type { PlannedSet, Run, RunCondition, RunState, Step, StepSource } from '../contracts/recovery.ts';
import { RESTORE_KINDS } from '../kinds/kinds.ts';
import { readLastAct } from '../records/record.ts';
import { assertApproved } from '../shared/approval.ts';
import { prepareRestoredNode } from '../shared/archive.ts';
import { type ApplyCommands, formatApplyCommands } from '../shared/commands.ts';
import { START_AGAIN } from '../shared/conditions.ts';
import { toSqlDirection } from '../shared/foreseen.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';
import { getDataStepId, getSetName } from '../shared/step-ids.ts';
import { APPROVAL_TITLE } from '../shared/wording.ts';

const formatCommands = ({ ctx, identity, testConfig }: StepSource, { plan, file }: PlannedSet): ApplyCommands =>
  formatApplyCommands(ctx, (testConfig ?? ctx.findConfig())?.config, plan, file, identity);

/** Rejects before the first change if something is in the way. */
export type VerifyTarget = (run: Run) => Promise<void>;

/** What must hold before the first change: the backups open, and enough people agree. */
export function buildPlanSteps(source: StepSource, sets: readonly PlannedSet[], verifyTarget?: VerifyTarget): Step[] {
  if (sets.length === 0 || (source.testFolder ?? source.ctx.findConfig()) === undefined) return [];
  const verifySets = async (run: Run) => {
    for (const { plan, file } of sets) await run.verify(plan, file);
  };
  const verify: Step = {
    id: 'verify',
    phase: 'check',
    title: 'Check the backup and the key',
    // Nothing is in the way in a test's empty folder.
    test: { action: verifySets },
    action: (run) => verifySets(run).then(() => verifyTarget?.(run)),
  };
  const directions = sets
    .flatMap((set) => formatCommands(source, set).approve ?? [])
    .map((run) => ({ run, why: APPROVAL_TITLE }));
  const check = async ({ ctx }: RunState) => {
    const trust = {
      vault: await openPlanVault(ctx, { vault: source.vault.url }),
      publicKeys: await ctx.readTrustedKeys(),
      clock: ctx.clock,
    };
    for (const { plan } of sets) {
      const { failure } = await tryRead(() => assertApproved(plan, ctx.config.restore?.people ?? 1, ctx.actor, trust));
      if (failure !== undefined) return notDone(failure.message);
    }
    return DONE;
  };
  return directions.length === 0
    ? [verify]
    : [
        verify,
        { id: 'approve', title: 'Get approval for the plan', phase: 'check', action: 'person', directions, check },
      ];
}

const SQL_AFTER =
  'Left out unless the config has `superuser` next to `url`. A superuser can also run this in the restored database';

/** The step that `restore apply` carries out. */
export function buildDataStep(source: StepSource, set: PlannedSet): Step {
  const { plan, file } = set;
  const id = getDataStepId(plan);
  const placed = listPlacedComponents(plan);
  if (placed.length === 0)
    return {
      id,
      title: `Restore the files of ${plan.set}`,
      action: 'person',
      directions: RESTORE_KINDS.flatMap((kind) => kind.listDirections?.(plan) ?? []),
      requires: [],
    };
  const at = findLatestRestorePoint(plan);
  const later = (plan.foreseen ?? []).filter(({ when }) => when === 'after');
  return {
    id,
    title: `Restore ${placed.map(({ component }) => component).join(', ')} ${at === undefined ? `from ${plan.set}` : `of ${plan.node} to ${at}`}`,
    directions: [
      {
        run: formatCommands(source, set).apply,
        why: 'continue only if this exits with 0. After an interruption, run it again',
      },
      ...later.map((each) => toSqlDirection(each, SQL_AFTER)),
    ],
    alwaysActs: true,
    test: {},
    requires: [],
    action: async (run) => {
      const { status } = await run.apply(plan, file);
      run.notes.set(RESTORE_STATUS, getSetName(plan), status);
    },
    check: async ({ ctx, notes }) => {
      const hasRun = notes.has(RESTORE_STATUS, getSetName(plan));
      if (!(await isApplied(ctx, plan, hasRun))) return notDone(`${plan.set} is not in place`);

      const status = notes.get(RESTORE_STATUS, getSetName(plan));
      if (status === 'unchecked')
        return cannotTell('the restored databases could not be read, so their positions are not checked');
      return status === 'incomplete'
        ? cannotTell('the restore has left out what the node needs: add it as the warnings say')
        : DONE;
    },
  };
}

/** Doing the step again could replace newer data, so a run whose restore is gone must be planned anew. */
export function requireInPlace(set: PlannedSet): RunCondition {
  const { plan } = set;
  return {
    id: `data-${getSetName(plan)}`,
    title: `${plan.set} is in place`,
    read: async ({ ctx }) => {
      if (await isApplied(ctx, plan, true)) return DONE;
      throw new RecoveryConflict(
        `the restore of ${plan.set} was undone, or lost again: the config leads to other data`,
      );
    },
    remedy: START_AGAIN,
  };
}

/** A restore leaves marks on its server. Without a dump's, the vault's record must agree, if it could be written. */
async function isApplied(ctx: Context, plan: RestorePlan, hasRun: boolean): Promise<boolean> {
  if (!plan.components.some(({ target }) => 'keptAs' in target)) {
    const last = await readLastAct(await openPlanVault(ctx, plan), plan);
    if (last === undefined ? !hasRun : last === 'undone') return false;
  }
  const names = getDatabaseNamesByComponent(plan);
  if (names.size === 0) return true;
  const { databases } = await prepareRestoredNode(ctx, requireNamedOrOnlyNode(ctx.config, plan.node), names);
  for (const part of plan.components.filter(({ component }) => names.has(component))) {
    const source = databases.get(part.component);
    if (source === undefined) return false;
    const found = await withDatabaseServer(source, { environment: ctx.childEnv }, (server) => server.listDatabases());
    const live = found.find(({ name }) => name === parseConnection(source).database);
    if (live === undefined) return false;
    // A database that came back with its server is not marked if it has a comment of its own.
    if (!('keptAs' in part.target) && live.comment !== null && parseRestoreMark(live.comment) === undefined) continue;
    const isMarked = found.some((each) => {
      const mark = parseRestoreMark(each.comment);
      if (mark === undefined || !isMarkFromPlan(mark, getRestoreMarkIdentity(plan, part))) return false;
      return each === live ? mark.state === 'in-place' : mark.state === 'replaced' && mark.by === live.oid;
    });
    if (!isMarked) return false;
  }
  return true;
}
