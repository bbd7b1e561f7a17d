import {
  describeNeighbors,
  describeUncheckedLoss,
  NO_NEIGHBORS_TITLE,
  OTHER_DATABASES,
} from '#core/restore/neighbors.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { findRdsTarget } from '#features/shared/databases/rds-database.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { computePlanDigest } from '#vault/records/restores.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import type { RdsUndone } from '../../contracts/results.ts';
import type { SetJob } from '../../contracts/target.ts';
import { unblockBackupsIfAllUndone } from '../../records/markers.ts';
import { recordRestore } from '../../records/record.ts';
import { FenceMissing, PlanOutdated } from '../../shared/errors.ts';
import { ConditionFailed } from '../../shared/run-errors.ts';
import { listUndoneServers } from '../../survey/whole-servers.ts';
import { listDumpComponents, toUndoneRecords } from '../dump/dumps.ts';
import { undoDatabaseRestores } from '../dump/load/undo.ts';
import { swapRdsNames } from './names.ts';
import { assertNoWriters, queryClientsOfReplacedInstances } from './old-clients.ts';
import { openRdsClientInPlanRegion } from './plan.ts';

/**
 * Records that the node goes back to its old instances, so that backups accept those again and refuse the restored
 * ones. Undoes the plan's dumps, and changes only names in RDS.
 */
export async function undoRdsRestore(job: SetJob): Promise<RdsUndone> {
  const { ctx, plan, request, options, guard } = job;
  const { vault, fencedBy } = options;
  const { applied, copies } = await requireUndoableRdsRestore(job);
  if (fencedBy === undefined) throw new FenceMissing(plan.node);
  const renamed = listRdsTargets(plan).filter(([, { replaces }]) => replaces !== undefined);
  assertNoWriters(await queryClientsOfReplacedInstances(ctx, job.prepared, renamed));
  const databases = listDumpComponents(plan).length > 0 ? await undoDatabaseRestores(plan, options) : [];
  if (applied.act === 'restored') {
    await swapRdsNames(ctx, await openRdsClientInPlanRegion(plan), plan, true);
    await recordRestore(ctx, vault, plan, {
      act: 'undone',
      by: fencedBy,
      databases: [
        ...copies.map(({ component, identifier, old }) => ({ component, database: old, keptAs: identifier })),
        ...toUndoneRecords(plan, databases),
      ],
    });
  }
  await unblockBackupsIfAllUndone(guard, plan, request.planFile);
  return { kind: 'rds-undone', status: 'undone', plan, copies, databases, isDeployed: ctx.config.aws !== undefined };
}

/** Finds the record of the plan's restore, and checks that the node can go back to the old instances. */
export async function requireUndoableRdsRestore(job: SetJob) {
  const { plan, request, options, guard } = job;
  const rds = await openRdsClientInPlanRegion(plan);
  const digest = computePlanDigest(plan);
  const log = await readRestoreLog(options.vault, plan.node);
  const ownEntries = log.filter((entry) => entry.plan === digest);
  const applied = ownEntries.findLast(({ act }) => act === 'restored' || act === 'undone');
  if (applied === undefined) {
    if (request.dryRun !== true) await unblockBackupsIfAllUndone(guard, plan, request.planFile);
    throw createNothingToUndoError(plan);
  }
  const copies = pairInstances(plan, ownEntries);
  assertNoLaterRestore(plan, log, applied);
  for (const { component, kind, old } of copies) {
    const { replaces } = findRdsTarget(plan, component) ?? {};
    const find = (beside: string) => rds.find({ beside, snapshot: { kind } });
    const found = (replaces && (await find(replaces.keptAs))) ?? (await find(old));
    if (found !== undefined && (replaces === undefined || found.resourceId === replaces.resourceId)) continue;
    throw new PlanOutdated(
      `RDS has no ${old} to go back to`,
      'Keep the restored databases, or restore another backup.',
    );
  }
  if (applied.act === 'restored' && request.acceptsOtherDatabases !== true) await assertNoNeighbors(job);
  return { applied, copies };
}

async function assertNoNeighbors({ ctx, plan, prepared }: SetJob): Promise<void> {
  const remedy = `To keep their data, first move them to another server. To take them back too, stop whatever uses them, and add --accept ${OTHER_DATABASES}.`;

  for (const { name, queryNeighbors } of listUndoneServers(plan, { node: prepared.node })) {
    const { names = [], unknown } = (await queryNeighbors({ ctx, notes: createNotes() })) ?? {};
    if (names.length > 0)
      throw new ConditionFailed({ title: NO_NEIGHBORS_TITLE, remedy }, describeNeighbors(name, names));
    if (unknown !== undefined)
      ctx.report({ type: 'warning', message: `the undo loses ${describeUncheckedLoss(name, false)}` });
  }
}

/** Pairs each restored RDS instance with the one in use before, which may differ from the snapshot's source. */
function pairInstances(plan: RestorePlan, logEntriesOfPlan: readonly RestoreEntry[]): RdsUndone['copies'] {
  const moves = logEntriesOfPlan.flatMap(({ sources = [] }) => sources);
  return listRdsTargets(plan).map(([component, { snapshot, log, beside, replaces }]) => {
    const inUse = moves.findLast((move) => move.component === component)?.replaces[0];
    const old = replaces?.id ?? /^rds:\w+:(.+)$/.exec(inUse ?? '')?.[1] ?? log?.source ?? snapshot.source;
    return { component, kind: snapshot.kind, identifier: beside, old };
  });
}

/** Throws `PlanOutdated` if an RDS component of the plan was restored after `appliedEntry`, and not undone since. */
function assertNoLaterRestore(plan: RestorePlan, log: readonly RestoreEntry[], appliedEntry: RestoreEntry): void {
  const components = new Set(listRdsTargets(plan).map(([component]) => component));
  const restores = log.filter(
    ({ databases }) => databases?.some(({ component }) => components.has(component)) === true,
  );
  const later = restores.findLast(({ act, n, plan: other }) => {
    const isUndone = restores.some((each) => each.act === 'undone' && each.plan === other && each.n > n);
    return act === 'restored' && n > appliedEntry.n && !isUndone;
  });
  if (later === undefined) return;
  throw new PlanOutdated(`another plan restored ${plan.node} after it, at ${later.at}`, 'Undo that plan first.');
}

function createNothingToUndoError(plan: RestorePlan): UsageError {
  const created = new Set(listRdsTargets(plan).map(([, { beside }]) => beside));
  return new UsageError(
    'the vault has no record that this plan was applied, and the old instances have not changed: there is nothing to undo',
    `Go on using the old endpoints, and delete what was made: ${[...created].join(', ')}.`,
  );
}
