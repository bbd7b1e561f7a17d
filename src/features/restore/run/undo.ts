import { runBestEffort } from '#core/errors.ts';
import { hasDatabases } from '#core/restore/database-plan.ts';
import { addTransitiveReaders, listRestoredDatabases } from '#core/restore/network-plan.ts';
import { RENAMING, RESTORED_AT } from '#core/restore/notes/databases.ts';
import { openNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import { KNOWN_LOSS } from '#core/restore/notes/run.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { findOutcome, isUndoRun, PAUSE_STEP } from '#core/restore/run-record.ts';
import { hasStartedNode } from '#core/restore/step-states.ts';
import { cannotTell, DONE, guardSteps } from '#core/restore/steps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { applyRestore } from '../apply/apply.ts';
import type { PlannedSet, Recovery, Run, Step, StepSource } from '../contracts/recovery.ts';
import { openRestoredDatabases, type RecoveredNode } from '../deployment/node.ts';
import type { RunEntry } from '../records/journal.ts';
import { readLastAct } from '../records/record.ts';
import { toDatabasePlan } from '../shared/plan-file.ts';
import { getSetName } from '../shared/step-ids.ts';
import { formatPartId } from '../shared/wording.ts';
import { buildBackupSteps } from '../steps/backups.ts';
import { resolveRecoveredNodes } from '../steps/databases.ts';
import { buildUndoNeighborGuards } from '../steps/neighbors.ts';
import { buildCompareSteps } from '../steps/positions.ts';
import { buildStopStep, listProbeConditions, requireAlive, requireDown } from '../steps/running.ts';
import { buildStartupSteps } from '../steps/start.ts';
import { compareNetworkPositions } from '../survey/compare-positions.ts';
import { listConfiguredDatabasesWithInvariants, listInvariants } from '../survey/parts.ts';
import type { LoadedPlan } from './plans.ts';

/** Why no run can take this recovery back. Undefined if one can. */
export function explainNoUndo(ctx: Context, { plan, nodePlans }: LoadedPlan, last: RunEntry): string | undefined {
  const parts = hasDatabases(plan) ? listRestoredDatabases(plan).map(formatPartId) : [];
  const replaced = nodePlans.flatMap(listRdsTargets).flatMap(([, { replaces }]) => replaces ?? []);
  const hasBegun = last.run.steps.some(({ id }) => id === PAUSE_STEP || id.startsWith('stop-'));
  if (!hasBegun && !isUndoRun(last.run)) return 'it has changed nothing';
  if (parts.length === 0 || replaced.length < parts.length)
    return 'not all of its databases are in RDS, and have taken the names of the old ones';
  const gone = replaced.find(({ resourceId }) => resourceId === undefined);
  if (gone !== undefined) return `the old ${gone.id} was deleted before it`;
  if (!hasStartedNode(last.run)) return undefined;
  const all = listConfiguredDatabasesWithInvariants(ctx);
  const reader = [...addTransitiveReaders(all, listInvariants(all), new Set(parts))].find((id) => !parts.includes(id));
  return reader && `${reader} may have read from the restored databases, so the network would fork`;
}

export function assertUndoable(ctx: Context, loaded: LoadedPlan, last: RunEntry): void {
  const why = explainNoUndo(ctx, loaded, last);
  if (why === undefined) return;
  throw new UsageError(
    `the recovery of ${last.run.nodes.join(', ')} cannot be undone: ${why}`,
    'Recover to an earlier time instead. For dumps, and for databases with new names, stop the node and run `ledgerhold restore apply PLAN --fenced --undo`.',
  );
}

const LOSS_ID = 'undo';

/** For a new undo. From the comparison on, a person may have started the nodes without the run seeing it. */
export function noteUndoLoss(notes: RunNotes, { run }: RunEntry): void {
  const mayHaveRun = isUndoRun(run)
    ? openNotes(run).has(KNOWN_LOSS, LOSS_ID)
    : hasStartedNode(run) || findOutcome(run, 'compare') !== undefined;
  if (mayHaveRun)
    notes.set(KNOWN_LOSS, LOSS_ID, `any that ${run.nodes.join(', ')} wrote to the restored databases, which are kept`);
}

/** The steps that give the nodes of a recovery their old databases again, whether it is finished or not. */
export async function buildUndo(source: StepSource, loaded: LoadedPlan): Promise<Recovery> {
  const { plan: stored, file, nodePlans } = loaded;
  if (!hasDatabases(stored)) throw new TypeError('an undo of a plan without databases');
  const plan = toDatabasePlan(stored, file, nodePlans);
  const { sets, nodes } = await resolveRecoveredNodes(source, plan);
  // Without their sets, the nodes are read under the config's names.
  const returned = nodes.map((node) => ({ ...node, sets: [] }));
  const names = nodes.map(({ name }) => name);
  const backups = await buildBackupSteps(source, stored, names);
  const compare = ({ ctx }: Pick<Run, 'ctx'>) =>
    compareNetworkPositions(ctx, { parts: listRestoredDatabases(plan), waits: [] }, []);
  const down = nodes.toReversed().map((node) => ({ ...requireDown(node), isPartial: true }));
  const { start, moving, listFindings } = buildStartupSteps(returned, plan);
  const neighbors = buildUndoNeighborGuards({ nodes });
  const summary = `Undo the recovery of ${names.join(', ')}: give the old databases their names again, and start on them. The restored databases are kept.`;
  const copies = new Set(nodePlans.flatMap(listRdsTargets).map(([, { beside }]) => beside));
  const loss = 'everything that was written to the restored databases';
  return {
    nodes: names,
    overview: `${summary} It loses ${loss}.`,
    summary: [summary],
    facts: [],
    loses: [loss],
    preconditions: [...nodes.flatMap(listProbeConditions), ...neighbors.first],
    inspections: neighbors.inspections,
    steps: [
      buildOldDatabasesCheck(source, sets, returned),
      backups.pause,
      ...nodes.toReversed().map(buildStopStep),
      ...guardSteps(
        [...down, ...neighbors.unswitched],
        sets.toReversed().map((set) => buildSwapStep(source, set)),
      ),
      ...returned.map(buildAnswerStep),
      ...buildCompareSteps(source, plan, file, returned, compare),
      ...start,
      ...moving,
      ...guardSteps(returned.map(requireAlive), backups.resume),
    ],
    after: [...copies].map((name) => `If ${name} exists, nothing uses it, and it costs money.`),
    listFindings,
  };
}

/** A plan whose restore was never recorded has renamed nothing. */
async function undoSet({ vault }: StepSource, { plan, file }: PlannedSet, run: Run, dryRun: boolean): Promise<void> {
  if ((await readLastAct(vault, plan)) !== 'restored') return;

  // The run asks about other databases in a condition of its own.
  const { ctx, fenced, identity } = run;
  await applyRestore(ctx, { plan, planFile: file, undo: true, dryRun, fenced, identity, acceptsOtherDatabases: true });
}

const buildOldDatabasesCheck = (
  source: StepSource,
  sets: readonly PlannedSet[],
  nodes: readonly RecoveredNode[],
): Step => ({
  id: 'old-databases',
  title: 'Check that the old databases still exist',
  phase: 'check',
  action: async (run) => {
    for (const set of sets) await undoSet(source, set, run, true);
    // The stop must not compare these databases with the plan's backup.
    if (!run.notes.has(RESTORED_AT)) run.notes.set(RESTORED_AT, run.ctx.clock.now());
    // A name that answers now is waited for after the renames.
    for (const each of nodes.flatMap((node) => openRestoredDatabases(run.ctx, node)))
      await runBestEffort(each.readPositions);
  },
});

const buildSwapStep = (source: StepSource, set: PlannedSet): Step => ({
  id: `undo-${getSetName(set.plan)}`,
  title: `Give the old databases of ${set.plan.node} their names again`,
  action: async (run) => {
    run.notes.set(RENAMING, set.plan.node, true);
    await undoSet(source, set, run, false);
    run.notes.delete(RENAMING, set.plan.node);
  },
});

const buildAnswerStep = (node: RecoveredNode): Step => ({
  id: `answers-${node.name}`,
  title: `Wait until the databases of ${node.name} answer under those names`,
  action: 'wait',
  impliedBy: `start-${node.name}`,
  check: async ({ ctx }) => {
    const databases = openRestoredDatabases(ctx, node);
    await mapConcurrent(databases, (each) => each.listClients());
    return databases.length === 0 ? cannotTell('the config has no login for them') : DONE;
  },
});
