import { type Params, Refusal } from '../../fakes/snapshots/wire.ts';
import { found, type Handlers, idIn, text, type World } from '../../fakes/snapshots/world.ts';

/** Seconds until RDS has deleted an instance or cluster. */
const GONE_AFTER = 60;

/**
 * The calls that delete databases and change their passwords. As in RDS, an instance that is being created and an Aurora
 * cluster with instances cannot be deleted, and what is being deleted is still listed. The instances of a Multi-AZ cluster go
 * only with it: "all cluster members are terminated" (DeleteDBCluster, RDS API reference).
 */
export function deletions(passwords: Map<string, string>): Handlers {
  const renew = (id: string, params: Params) => {
    passwords.set(id, text(params, 'MasterUserPassword'));
    return {};
  };
  return {
    DeleteDBInstance: (params, world) => {
      const id = idIn(params, 'DBInstanceIdentifier');
      const { shape } = found(world.instances, id, 'DBInstanceNotFound', 'DBInstance');
      refuseUnlessSkipped(params);
      if (shape.DBClusterIdentifier !== undefined && shape.Engine === 'postgres') {
        throw new Refusal(
          'InvalidParameterValue',
          "Deleting cluster instances isn't supported for DB engine postgres.",
        );
      }
      vanish(world, world.instances, id, 'InvalidDBInstanceState');
      const cluster = world.clusters.get(shape.DBClusterIdentifier ?? '');
      if (cluster !== undefined) {
        cluster.shape.DBClusterMembers = (cluster.shape.DBClusterMembers ?? []).filter(
          ({ DBInstanceIdentifier }) => DBInstanceIdentifier !== id,
        );
      }
      return {};
    },
    DeleteDBCluster: (params, world) => {
      const id = idIn(params, 'DBClusterIdentifier');
      const { shape } = found(world.clusters, id, 'DBClusterNotFoundFault', 'DBCluster');
      refuseUnlessSkipped(params);
      const members = (shape.DBClusterMembers ?? []).map(({ DBInstanceIdentifier = '' }) => DBInstanceIdentifier);
      if (members.length > 0 && shape.Engine !== 'postgres') {
        throw new Refusal('InvalidDBClusterStateFault', 'The cluster has instances.');
      }
      vanish(world, world.clusters, id, 'InvalidDBClusterStateFault');
      for (const member of members) vanish(world, world.instances, member, 'InvalidDBClusterStateFault');
      return {};
    },
    ModifyDBInstance: (params) => renew(idIn(params, 'DBInstanceIdentifier'), params),
    ModifyDBCluster: (params) => renew(idIn(params, 'DBClusterIdentifier'), params),
  };
}

function refuseUnlessSkipped(params: Params): void {
  if (params['SkipFinalSnapshot'] === 'true') return;
  throw new Refusal('InvalidParameterCombination', 'FinalDBSnapshotIdentifier is required.');
}

type Living = World['instances'] | World['clusters'];

function vanish(world: World, all: Living, id: string, code: string): void {
  const one = all.get(id);
  if (one === undefined) return;
  const seconds = () => (world.now().getTime() - one.madeAt) / 1000;
  const { status } = one.course(seconds());
  if (status !== 'available') throw new Refusal(code, `${id} is ${status}.`);
  const from = seconds();
  one.course = (passed) => {
    if (passed - from >= GONE_AFTER) all.delete(id);
    return { status: 'deleting' };
  };
}
