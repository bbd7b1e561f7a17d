import { LedgerholdError } from '#core/errors.ts';
import { findMoveReplacingAddress, type Move } from '#core/restore/backup-guard.ts';
import { findComponentRestorePoint, type RestorePlan } from '#core/restore/plan.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import type { Facts } from '#core/sets/facts.ts';
import { formatRdsAddress } from '#core/snapshots/snapshots.ts';
import { withSetProtectedFromRetention } from '#features/backup/hold-set.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { openRdsDatabase } from '#features/shared/databases/database-readers.ts';
import { findRdsTarget, readMasterLogin, toRdsComponent } from '#features/shared/databases/rds-database.ts';
import { DatabaseSilent, DatabaseUnseen } from '#features/shared/logins/database-access.ts';
import { pauseOrYield } from '#features/shared/system/invocation.ts';
import type { RdsPreviewed, RdsRestored } from '../../contracts/results.ts';
import type { RestoreTarget, SetJob } from '../../contracts/target.ts';
import { type PreviousAddresses, recordAddressesReplacedByRestore } from '../../records/moves.ts';
import type { ReplacedInstanceClients, RestoredCopy } from '../../shared/outcomes.ts';
import {
  addFollowUpCommands,
  getPreviewStatus,
  getRestoreStatus,
  listDumpComponents,
  toRestoredRecords,
  tryRecordJob,
} from '../dump/dumps.ts';
import { previewDatabaseRestores } from '../dump/load/preview.ts';
import { restorePlannedDatabases } from '../dump/load/restore.ts';
import { listDumpAddressChanges, listOtherAddresses } from '../dump/moves.ts';
import { previewUndo } from '../dump/target.ts';
import {
  assertNoWriters,
  describeFailedClientQueries,
  hasWriters,
  queryClientsOfReplacedInstances,
} from './old-clients.ts';
import { openRdsClientWithCorrections, readRdsWindow } from './plan.ts';
import { previewSnapshotRestores, restoreSnapshots, type SnapshotRestoreOptions } from './snapshots.ts';
import { requireUndoableRdsRestore, undoRdsRestore } from './undo.ts';

/** Restores snapshots as new RDS instances first, because that leaves the databases in use alone. Dumps follow. */
export const rdsTarget: RestoreTarget<SetJob> = {
  preview: previewRds,
  apply: applyRds,
  undo: {
    preview: async (job) => previewUndo(job, (await requireUndoableRdsRestore(job)).copies),
    apply: undoRdsRestore,
  },
};

async function previewRds(job: SetJob): Promise<RdsPreviewed> {
  const { ctx, plan, prepared, options } = job;
  const copies = await previewSnapshotRestores(plan, await buildSnapshotRestoreOptions(job));
  const old = await queryClientsOfReplacedInstances(ctx, prepared, listRdsTargets(plan));
  const databases = listDumpComponents(plan).length > 0 ? await previewDatabaseRestores(plan, options) : [];
  const status = getPreviewStatus(job, databases, hasWriters(old));
  return { kind: 'rds-previewed', status, plan, copies, old, databases };
}

async function applyRds(job: SetJob): Promise<RdsRestored> {
  const { ctx, plan, options } = job;
  const snapshotOptions = await buildSnapshotRestoreOptions(job);
  // Without a fence confirmation, `restoreSnapshots` refuses the restore anyway.
  if (options.fencedBy !== undefined) {
    for (const message of describeFailedClientQueries(await requireNoWritersOnOldInstances(job)))
      ctx.report({ type: 'warning', message });
  }
  const restore = async () => {
    const { readings, ...snapshots } = await restoreSnapshots(plan, snapshotOptions);
    // The snapshots can take hours, so a writer may have connected meanwhile.
    await requireNoWritersOnOldInstances(job);
    const hasDumps = listDumpComponents(plan).length > 0;
    return { snapshots, databases: hasDumps ? await restorePlannedDatabases(plan, { ...options, readings }) : [] };
  };
  const { snapshots, databases } = await withSetProtectedFromRetention(ctx, options.vault, plan, 'restore', restore);
  await tryRecordJob(job, 'restored', [...toInstanceRecords(plan, snapshots.copies), ...toRestoredRecords(databases)]);
  const isRecorded = await recordAddressesReplacedByRestore(job.guard, plan, job.prepared, [
    listRdsAddressChanges,
    listDumpAddressChanges,
  ]);
  const dumpStatus = getRestoreStatus(databases);
  const region = hasCopiedSnapshot(plan) ? 'other-region' : 'same-region';
  return {
    kind: 'rds-restored',
    // An instance whose positions could not be read is never reported as a success.
    status: dumpStatus === 'restored' && snapshots.positionsUnknown.length > 0 ? 'unchecked' : dumpStatus,
    plan,
    ...snapshots,
    ...addFollowUpCommands(job, databases),
    deploy: ctx.config.aws === undefined ? 'none' : region,
    isRecorded,
  };
}

async function buildSnapshotRestoreOptions(job: SetJob): Promise<SnapshotRestoreOptions> {
  const { ctx, plan, options, request } = job;
  const { node } = job.prepared;
  return {
    ...options,
    copies: await openRdsClientWithCorrections(plan, ctx.config, request.classes),
    onStep: createDeduplicatingStepReporter(ctx),
    readLogWindow: readRdsWindow,
    invocation: ctx.invocation,
    pause: (seconds, signal = ctx.signal) => pauseOrYield({ ...ctx, signal }, seconds),
    readPassword: async (secret, user) => {
      const login = await readMasterLogin(ctx, secret);
      if (typeof login !== 'string' && login.username === user) return login.password;
      const why = typeof login === 'string' ? login : `it is for ${login.username}`;
      ctx.report({
        type: 'warning',
        message: `${user} keeps the password of the backup, not that of ${secret}: ${why}`,
      });
      return undefined;
    },
    queryPositions: async (component): Promise<Facts | undefined> => {
      const part = toRdsComponent(node, component);
      const url = node.components[part.component]?.positions?.url;
      if (url === undefined) return undefined;
      try {
        return await openRdsDatabase(ctx, part, { plan }).readPositions();
      } catch (error) {
        if (!(error instanceof LedgerholdError) || error instanceof DatabaseSilent || ctx.signal.aborted) throw error;
        // The construct adds its login unasked, so `restore apply` must also finish outside the VPC.
        const isOnAws = typeof url !== 'string' && url.secretsManager !== undefined;
        if (!isOnAws && !(error instanceof DatabaseUnseen)) throw error;
        ctx.report({ type: 'warning', message: `${component} is not read: ${error.message}` });
        return undefined;
      }
    },
  };
}

/** Resolves to the clients of the instances that the plan replaces. Rejects with `TargetInUse` if one may write. */
async function requireNoWritersOnOldInstances({ ctx, plan, prepared }: SetJob): Promise<ReplacedInstanceClients[]> {
  const old = await queryClientsOfReplacedInstances(ctx, prepared, listRdsTargets(plan));
  assertNoWriters(old);
  return old;
}

/** Reports a component's step only when it changes, because every poll repeats it. */
function createDeduplicatingStepReporter(ctx: BaseContext): (component: string, text: string) => void {
  const reported = new Map<string, string>();
  return (component, text) => {
    if (reported.get(component) !== text) ctx.report({ type: 'progress', message: `${component}: ${text}` });
    reported.set(component, text);
  };
}

const toInstanceRecords = (plan: RestorePlan, copies: readonly RestoredCopy[]) =>
  copies.map(({ component, identifier, old }) => {
    const to = findComponentRestorePoint(plan, component);
    const keptAs = findRdsTarget(plan, component)?.replaces?.keptAs ?? old;
    return { component, database: identifier, keptAs, ...(to !== undefined && { to }) };
  });

/** Whether a snapshot is in another account or Region than its source was. */
function hasCopiedSnapshot({ components }: RestorePlan): boolean {
  const getRegionAndAccount = (arn: string): string => arn.split(':').slice(3, 5).join(':');
  return components.some(
    ({ target }) =>
      target.kind === 'rds' &&
      getRegionAndAccount(target.snapshot.arn) !== getRegionAndAccount(target.snapshot.sourceArn),
  );
}

/**
 * Lists the RDS instances that a restore replaces, the one in use first. The set may be older than that instance, so
 * the set's source is only one of them.
 */
export function listRdsAddressChanges(plan: RestorePlan, { guard, configured, captured }: PreviousAddresses): Move[] {
  return listRdsTargets(plan).map(([component, { snapshot, log, beside }]) => {
    const at = formatRdsAddress({ kind: snapshot.kind, id: beside });
    const source = formatRdsAddress({ kind: snapshot.kind, id: log?.source ?? snapshot.source });
    const earlier = guard.moves.findLast((move) => move.component === component)?.at;
    const named = configured.get(component);
    const isNamedInUse = named !== undefined && findMoveReplacingAddress(guard, component, named) === undefined;
    const replaced = [isNamedInUse ? named : undefined, earlier, captured.get(component), source];
    return { component, at, replaces: listOtherAddresses(replaced, at) };
  });
}
