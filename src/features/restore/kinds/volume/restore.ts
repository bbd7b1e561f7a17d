import type { RestorePlan } from '../../../../core/restore/plan.ts';
import { parseRestoreMark } from '../../../../core/restore/state.ts';
import { parseConnection } from '../../../../io/postgres/connection.ts';
import { queryDatabaseFacts } from '../../../../io/postgres/restore.ts';
import { createTargetInUseError, withDatabaseServer } from '../../../../io/postgres/servers/database-server.ts';
import { FenceMissing, PlanOutdated, VolumeNotBack } from '../../shared/errors.ts';
import type { VolumeDatabase } from '../../shared/outcomes.ts';
import { verifyCurrentSet } from '../../shared/planned-set.ts';
import { describePositionMismatch, getAttestedPositions, parseReadingOrThrow } from '../../shared/reading.ts';
import { formatServerAddress } from '../../shared/server-address.ts';
import { formatMark } from '../dump/load/destination.ts';
import type { ApplyOptions } from '../dump/load/restore.ts';

export const describeVolumePositionMatch = ({ component, differs }: VolumeDatabase): string =>
  differs === undefined
    ? `${component}: it has the positions of the backup`
    : `${component}: it does not have the positions of the backup yet: ${differs}`;

type VolumeComponent = RestorePlan['components'][number] & { readonly target: { readonly kind: 'volume' } };

export const listVolumeComponents = ({ components }: RestorePlan): VolumeComponent[] =>
  components.filter((each): each is VolumeComponent => each.target.kind === 'volume');

/** Reads the databases whose volumes a person creates from snapshots, and compares them with the set. Changes nothing. */
export async function compareVolumeDatabasesWithSet(
  plan: RestorePlan,
  options: ApplyOptions,
): Promise<VolumeDatabase[]> {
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
export async function acceptRestoredVolumes(plan: RestorePlan, options: ApplyOptions): Promise<VolumeDatabase[]> {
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
