import { findComponentRestorePoint, type RestorePlan } from '../../../../core/restore/plan.ts';
import { withSetHold } from '../../../backup/hold-set.ts';
import type { BaseContext } from '../../../shared/context.ts';
import { recordRestoreMoves } from '../../plan/guard/moves.ts';
import {
  assertNoWriters,
  describeUnknownClients,
  hasWriters,
  type OldClients,
  queryOldClients,
} from '../../plan/old-clients.ts';
import { createSnapshotPorts, openPlanSnapshotCopies } from '../../plan/rds.ts';
import { tryRecordRestore } from '../../plan/record.ts';
import { applyPlan, type RestoredDatabase } from '../apply-plan.ts';
import { previewPlan } from '../preview.ts';
import { listRdsTargets, previewSnapshots, type RestoredCopy, restoreSnapshots } from '../snapshots.ts';
import {
  createWarningCallbacks,
  getPreviewStatus,
  getRestoreStatus,
  listDumpComponents,
  toRestoredDumps,
  toRestoredRecords,
} from './dumps.ts';
import { undoRds } from './rds-undo.ts';
import type { RdsPreviewed, RdsRestored } from './results.ts';
import type { SetJob } from './set-job.ts';
import type { RestoreTarget } from './target.ts';

/** Restores snapshots as new RDS instances first, because that leaves the databases in use alone. Dumps follow. */
export const rdsTarget: RestoreTarget<SetJob> = { preview: previewRds, apply: applyRds, undo: undoRds };

async function previewRds(job: SetJob): Promise<RdsPreviewed> {
  const { ctx, plan, prepared, options } = job;
  const copies = await previewSnapshots(plan, await openSnapshotOptions(job));
  const old = await queryOldClients(ctx, prepared, listRdsTargets(plan));
  const databases = listDumpComponents(plan).length > 0 ? await previewPlan(plan, options) : [];
  const status = getPreviewStatus(job, databases, hasWriters(old));
  return { kind: 'rds-previewed', status, plan, copies, old, databases };
}

async function applyRds(job: SetJob): Promise<RdsRestored> {
  const { ctx, plan, options } = job;
  const snapshotOptions = { ...(await openSnapshotOptions(job)), onStep: createStepReporter(ctx) };
  // Without a fence confirmation, `restoreSnapshots` refuses the restore anyway.
  if (options.fencedBy !== undefined) {
    for (const message of describeUnknownClients(await checkOldInstances(job)))
      ctx.report({ type: 'warning', message });
  }
  const { databases, ...snapshots } = await withSetHold(ctx, options.vault, plan, 'restore', async () => {
    const { readings, ...restored } = await restoreSnapshots(plan, snapshotOptions);
    // The snapshots can take hours, so a writer may have connected meanwhile.
    await checkOldInstances(job);
    const dumpOptions = { ...options, ...createWarningCallbacks(ctx), readings };
    return { ...restored, databases: listDumpComponents(plan).length > 0 ? await applyPlan(plan, dumpOptions) : [] };
  });
  await recordRdsRestore(job, snapshots.copies, databases);
  const isRecorded = await recordRestoreMoves(job.guard, plan, job.prepared);
  const dumpStatus = getRestoreStatus(databases);
  const region = hasCopiedSnapshots(plan) ? 'other-region' : 'same-region';
  return {
    kind: 'rds-restored',
    // An instance whose positions could not be read is never reported as a success.
    status: dumpStatus === 'restored' && snapshots.positionsUnknown.length > 0 ? 'unchecked' : dumpStatus,
    plan,
    ...snapshots,
    ...toRestoredDumps(job, databases),
    deploy: ctx.config.aws === undefined ? 'none' : region,
    isRecorded,
  };
}

async function openSnapshotOptions({ ctx, plan, prepared, options }: SetJob) {
  const { onStep: _, ...shared } = options;
  return { ...shared, copies: await openPlanSnapshotCopies(plan), ...createSnapshotPorts(ctx, prepared) };
}

/** Resolves to the clients of the instances that the plan replaces. Rejects with `TargetInUse` if one may write. */
async function checkOldInstances({ ctx, plan, prepared }: SetJob): Promise<OldClients[]> {
  const old = await queryOldClients(ctx, prepared, listRdsTargets(plan));
  assertNoWriters(old);
  return old;
}

/** Reports a component's step only when it changes, because every poll repeats it. */
function createStepReporter(ctx: BaseContext): (component: string, text: string) => void {
  const reported = new Map<string, string>();
  return (component, text) => {
    if (reported.get(component) !== text) ctx.report({ type: 'progress', message: `${component}: ${text}` });
    reported.set(component, text);
  };
}

function recordRdsRestore(
  { ctx, plan, options }: SetJob,
  copies: readonly RestoredCopy[],
  databases: readonly RestoredDatabase[],
): Promise<void> {
  const instances = copies.map(({ component, identifier, old }) => {
    const to = findComponentRestorePoint(plan, component);
    return { component, database: identifier, keptAs: old, ...(to !== undefined && { to }) };
  });
  return tryRecordRestore(ctx, options.vault, plan, {
    act: 'restored',
    by: options.fencedBy,
    databases: [...instances, ...toRestoredRecords(databases)],
  });
}

/** Whether a snapshot is in another account or Region than its source was. */
function hasCopiedSnapshots({ components }: RestorePlan): boolean {
  const getLocation = (arn: string): string => arn.split(':').slice(3, 5).join(':');
  return components.some(
    ({ target }) =>
      target.kind === 'rds' && getLocation(target.snapshot.arn) !== getLocation(target.snapshot.sourceArn),
  );
}
