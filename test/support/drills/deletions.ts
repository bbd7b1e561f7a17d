import {
  type Handlers,
  parseIdParam,
  type RdsState,
  requireParam,
  requireResource,
} from '../../fakes/snapshots/state.ts';
import { type Params, Refusal } from '../../fakes/snapshots/wire.ts';

/** Seconds until RDS has deleted an instance or cluster. */
const DELETION_SECONDS = 60;

/**
 * The calls that delete databases and change their passwords. As in RDS, an instance that is being created and an Aurora
 * cluster with instances cannot be deleted, and what is being deleted is still listed. The instances of a Multi-AZ cluster go
 * only with it: "all cluster members are terminated" (DeleteDBCluster, RDS API reference).
 */
export function createDeletionHandlers(passwords: Map<string, string>): Handlers {
  const renew = (id: string, params: Params) => {
    passwords.set(id, requireParam(params, 'MasterUserPassword'));
    return {};
  };
  return {
    DeleteDBInstance: (params, fixture) => {
      const id = parseIdParam(params, 'DBInstanceIdentifier');
      const { shape } = requireResource(fixture.instances, id, 'DBInstanceNotFound', 'DBInstance');
      assertFinalSnapshotSkipped(params);
      if (shape.DBClusterIdentifier !== undefined && shape.Engine === 'postgres') {
        throw new Refusal(
          'InvalidParameterValue',
          "Deleting cluster instances isn't supported for DB engine postgres.",
        );
      }
      startDeletion(fixture, fixture.instances, id, 'InvalidDBInstanceState');
      const cluster = fixture.clusters.get(shape.DBClusterIdentifier ?? '');
      if (cluster !== undefined) {
        cluster.shape.DBClusterMembers = (cluster.shape.DBClusterMembers ?? []).filter(
          ({ DBInstanceIdentifier }) => DBInstanceIdentifier !== id,
        );
      }
      return {};
    },
    DeleteDBCluster: (params, fixture) => {
      const id = parseIdParam(params, 'DBClusterIdentifier');
      const { shape } = requireResource(fixture.clusters, id, 'DBClusterNotFoundFault', 'DBCluster');
      assertFinalSnapshotSkipped(params);
      const members = (shape.DBClusterMembers ?? []).map(({ DBInstanceIdentifier = '' }) => DBInstanceIdentifier);
      if (members.length > 0 && shape.Engine !== 'postgres') {
        throw new Refusal('InvalidDBClusterStateFault', 'The cluster has instances.');
      }
      startDeletion(fixture, fixture.clusters, id, 'InvalidDBClusterStateFault');
      for (const member of members) startDeletion(fixture, fixture.instances, member, 'InvalidDBClusterStateFault');
      return {};
    },
    ModifyDBInstance: (params) => renew(parseIdParam(params, 'DBInstanceIdentifier'), params),
    ModifyDBCluster: (params) => renew(parseIdParam(params, 'DBClusterIdentifier'), params),
  };
}

function assertFinalSnapshotSkipped(params: Params): void {
  if (params['SkipFinalSnapshot'] === 'true') return;
  throw new Refusal('InvalidParameterCombination', 'FinalDBSnapshotIdentifier is required.');
}

type Databases = RdsState['instances'] | RdsState['clusters'];

function startDeletion(fixture: RdsState, all: Databases, id: string, code: string): void {
  const one = all.get(id);
  if (one === undefined) return;
  const getAgeSeconds = () => (fixture.now().getTime() - one.madeAt) / 1000;
  const { status } = one.course(getAgeSeconds());
  if (status !== 'available') throw new Refusal(code, `${id} is ${status}.`);
  const from = getAgeSeconds();
  one.course = (passed) => {
    if (passed - from >= DELETION_SECONDS) all.delete(id);
    return { status: 'deleting' };
  };
}
