import type { RestorePlan } from '../../../../core/restore/plan.ts';
import { withSetProtectedFromRetention } from '../../../backup/hold-set.ts';
import type { ApplyResult } from '../../contracts/results.ts';
import type { RestoreTarget, SetJob } from '../../contracts/target.ts';
import type { VolumeDatabase } from '../../shared/outcomes.ts';
import { tryRecordJob } from '../dump/dumps.ts';
import { applyDatabases, databasesTarget } from '../dump/target.ts';
import { acceptRestoredVolumes, compareVolumeDatabasesWithSet, describeVolumePositionMatch } from './restore.ts';

/** Verifies the databases whose volumes a person has created from snapshots. The plan's dumps follow. */
export const volumesTarget: RestoreTarget<SetJob> = {
  preview: previewVolumes,
  apply: finishVolumeRestore,
  undo: {
    whyNot: 'the plan restores whole servers, which only a person can undo',
    remedy: 'Stop the node, and give its server the old volume or data folder again: the plan has kept it.',
  },
};

async function previewVolumes(job: SetJob): Promise<ApplyResult> {
  const { plan, options } = job;
  const volumes = await compareVolumeDatabasesWithSet(plan, options);
  await options.assertNoFork?.();
  if (hasOnlyVolumeOrFileTargets(plan)) return { kind: 'volumes-previewed', status: 'previewed', plan, volumes };
  return databasesTarget.preview(prepareDumpJob(job, volumes));
}

async function finishVolumeRestore(job: SetJob): Promise<ApplyResult> {
  const { ctx, plan, options } = job;
  // The restore began when a person replaced the volumes, so it is recorded before any check.
  if (job.statement !== undefined) await options.onBegin?.();
  const volumes = await withSetProtectedFromRetention(ctx, options.vault, plan, 'restore', () =>
    acceptRestoredVolumes(plan, options),
  );
  const databases = volumes.map(({ component, database }) => ({ component, database, keptAs: null }));
  if (!hasOnlyVolumeOrFileTargets(plan)) return applyDatabases(prepareDumpJob(job, volumes), databases);
  await tryRecordJob(job, 'restored', databases);
  return { kind: 'volumes-restored', status: 'restored', plan, databases };
}

const hasOnlyVolumeOrFileTargets = ({ components }: RestorePlan): boolean =>
  components.every(({ target }) => target.kind === 'volume' || target.kind === 'file');

/** Reports the volumes' databases, and passes their readings on so that the dumps are checked against them. */
function prepareDumpJob(job: SetJob, volumes: readonly VolumeDatabase[]): SetJob {
  for (const volume of volumes)
    job.ctx.report({ type: 'progress', message: `  ${describeVolumePositionMatch(volume)}` });
  const readings = new Map(volumes.map(({ component, reading }) => [component, reading]));
  return { ...job, options: { ...job.options, readings } };
}
