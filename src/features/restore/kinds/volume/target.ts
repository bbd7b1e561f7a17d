import type { RestorePlan } from '#core/restore/plan.ts';
import { parseRestoreMark } from '#core/restore/state.ts';
import { getReadingIfKnown } from '#core/sets/positions.ts';
import { withSetProtectedFromRetention } from '#features/backup/hold-set.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { queryDatabaseFacts } from '#io/postgres/restore.ts';
import { createTargetInUseError, withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { ApplyResult } from '../../contracts/results.ts';
import type { RestoreTarget, SetJob } from '../../contracts/target.ts';
import { FenceMissing, PlanOutdated, VolumeNotBack } from '../../shared/errors.ts';
import type { VolumeDatabase } from '../../shared/outcomes.ts';
import { verifyCurrentSet } from '../../shared/planned-set.ts';
import { describePositionMismatch, getAttestedPositions, parseReadingOrThrow } from '../../shared/reading.ts';
import { formatServerAddress } from '../../shared/server-address.ts';
import { tryRecordJob } from '../dump/dumps.ts';
import { formatMark } from '../dump/load/destination.ts';
import type { ApplyOptions } from '../dump/load/restore.ts';
import { applyDatabases, databasesTarget } from '../dump/target.ts';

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

  const compared = volumes.map(({ component, database, reading }) => ({
    component,
    database,
    keptAs: null,
    compared: { positions: getReadingIfKnown(reading) !== undefined },
  }));
  return { kind: 'volumes-restored', status: 'restored', plan, databases: compared };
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

export const describeVolumePositionMatch = ({ component, differs }: VolumeDatabase): string =>
  differs === undefined
    ? `${component}: it has the positions of the backup`
    : `${component}: it does not have the positions of the backup yet: ${differs}`;

type VolumeComponent = RestorePlan['components'][number] & { readonly target: { readonly kind: 'volume' } };

export const listVolumeComponents = ({ components }: RestorePlan): VolumeComponent[] =>
  components.filter((each): each is VolumeComponent => each.target.kind === 'volume');

/** Reads the databases whose volumes a person creates from snapshots, and compares them with the set. Changes nothing. */
async function compareVolumeDatabasesWithSet(plan: RestorePlan, options: ApplyOptions): Promise<VolumeDatabase[]> {
  const { protocol, proof } = await verifyCurrentSet(plan, options);
  const found: VolumeDatabase[] = [];
  for (const { component, role, target } of listVolumeComponents(plan)) {
    const source = options.source(component);
    const { database } = parseConnection(source);
    if (formatServerAddress(source) !== target.server || database !== target.database) {
      throw new PlanOutdated(`${component} is now database ${database} on ${formatServerAddress(source)}`);
    }
    const reading = parseReadingOrThrow(
      component,
      role,
      await queryDatabaseFacts(source, database, protocol.positions.queries, options),
      protocol,
    );
    const attested = getAttestedPositions(proof.receipts.get(component)?.end?.value);
    const differs = describePositionMismatch(reading, attested);
    found.push({ component, database, reading, ...(differs !== undefined && { differs }) });
  }
  return found;
}

/**
 * Verifies that the volumes' databases match the set and have no clients. Marks them as restored. Rejects with
 * `FenceMissing`, `VolumeNotBack`, `TargetInUse`, or an error of the set.
 */
async function acceptRestoredVolumes(plan: RestorePlan, options: ApplyOptions): Promise<VolumeDatabase[]> {
  const { fencedBy, clock } = options;
  if (fencedBy === undefined) throw new FenceMissing(plan.node);
  const databases = await compareVolumeDatabasesWithSet(plan, options);
  const wrong = databases.find(({ differs }) => differs !== undefined);
  if (wrong?.differs !== undefined) throw new VolumeNotBack(wrong.component, plan.set, wrong.differs);
  await options.assertNoFork?.();
  for (const each of listVolumeComponents(plan)) {
    const { database } = each.target;
    await withDatabaseServer(options.source(each.component), options, async (server) => {
      const clients = await server.listClients(database);
      if (clients.length > 0) throw createTargetInUseError(database, clients);
      // Writes the mark that `restore check` looks for, unless the database has a comment of its own.
      const comment = (await server.listDatabases()).find(({ name }) => name === database)?.comment ?? null;
      if (comment !== null && parseRestoreMark(comment) === undefined) return;
      await server.comment(database, formatMark({ plan, component: each }, 'in-place', { clock, fencedBy }));
    });
  }
  return databases;
}
