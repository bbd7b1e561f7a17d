import type { DBCluster, DBInstance } from '@aws-sdk/client-rds';
import { type Handlers, holdStatus, type RdsState, requireParam, requireResource } from './state.ts';
import { type Params, Refusal } from './wire.ts';

type Engine = Pick<DBInstance, 'Engine' | 'EngineVersion'>;
type Shape = DBInstance | DBCluster;

const getMajor = (version = ''): string => version.replace(/\..*/, '');
const getResourceId = (shape: Pick<DBInstance, 'DbiResourceId'> & Pick<DBCluster, 'DbClusterResourceId'>) =>
  shape.DbiResourceId ?? shape.DbClusterResourceId;

const NOT_FOUND = {
  DBParameterGroupName: 'DBParameterGroupNotFound',
  DBClusterParameterGroupName: 'DBParameterGroupNotFound',
  OptionGroupName: 'OptionGroupNotFoundFault',
};
type GroupParam = keyof typeof NOT_FOUND;

function requireFamily({ groups }: RdsState, params: Params, name: GroupParam): string {
  if (groups === undefined) throw new Refusal('InvalidAction', 'the test has given the fake no groups');
  return requireResource(groups, requireParam(params, name), NOT_FOUND[name], name);
}

const listOfferedVersions = ({ versions, clusters, clusterSnapshots }: RdsState): readonly string[] =>
  versions ?? [...clusters.values(), ...clusterSnapshots.values()].flatMap(({ shape }) => shape.EngineVersion ?? []);

/** The version of a cluster that is restored from a snapshot. Refuses one that is not in `state.versions`. */
export function requireOfferedVersion({ versions }: RdsState, params: Params, ofSnapshot = ''): string {
  const version = 'EngineVersion' in params ? requireParam(params, 'EngineVersion') : ofSnapshot;
  if (versions?.includes(version) === false)
    throw new Refusal('InvalidParameterCombination', `Cannot find version ${version}`);
  return version;
}

/** The calls about what belongs to a version; what they do is in `rds.md`. */
export const versionCalls: Handlers = {
  DescribeDBParameterGroups: (params, state) => ({
    DBParameterGroups: [{ DBParameterGroupFamily: requireFamily(state, params, 'DBParameterGroupName') }],
  }),
  DescribeDBClusterParameterGroups: (params, state) => ({
    DBClusterParameterGroups: [{ DBParameterGroupFamily: requireFamily(state, params, 'DBClusterParameterGroupName') }],
  }),
  DescribeOptionGroups: (params, state) => {
    const [EngineName, MajorEngineVersion] = requireFamily(state, params, 'OptionGroupName').split(/(\d+)/);
    return { OptionGroupsList: [{ EngineName, MajorEngineVersion }] };
  },
  DescribeDBEngineVersions: (_, state) => ({
    DBEngineVersions: listOfferedVersions(state).map((EngineVersion) => ({ EngineVersion, Status: 'available' })),
  }),
  DescribeOrderableDBInstanceOptions: (params, { classes }) => {
    const offered = classes?.get(getMajor(requireParam(params, 'EngineVersion'))) ?? [];
    const matching = offered.filter((each) => each === (params['DBInstanceClass'] ?? each));
    return { OrderableDBInstanceOptions: matching.map((DBInstanceClass) => ({ DBInstanceClass })) };
  },
};

/** Refuses a request for a new database whose groups or class do not fit its version. */
export function assertFitsVersion(state: RdsState, params: Params, { Engine, EngineVersion }: Engine): void {
  const major = getMajor(EngineVersion);
  const needed = `${Engine}${major}`;
  const named = (Object.keys(NOT_FOUND) as GroupParam[]).filter((name) => name in params);
  const unfit = state.groups && named.find((name) => requireFamily(state, params, name) !== needed);
  if (unfit !== undefined)
    throw new Refusal('InvalidParameterCombination', `${unfit} must be of the family ${needed}.`);

  const instanceClass = params['DBInstanceClass'];
  if (typeof instanceClass === 'string' && state.classes?.get(major)?.includes(instanceClass) === false)
    throw new Refusal('InvalidParameterCombination', `DBInstanceClass=${instanceClass} is not offered for ${needed}.`);
}

/** The version that a point-in-time restore has. Refuses a time during a major upgrade. */
export function requireVersionAt({ upgrades = [] }: RdsState, shape: Shape, time: string): string | undefined {
  const at = Date.parse(time);
  const next = upgrades.find(({ resourceId, ended }) => resourceId === getResourceId(shape) && at < ended);
  if (next === undefined) return shape.EngineVersion;
  if (at > next.began) throw new Refusal('InvalidRestoreFault', `The database was being upgraded at ${time}.`);
  return next.from;
}

/** Gives a database another major version, with the snapshots that RDS takes for that. Times are in milliseconds. */
export function upgradeDatabase(
  state: RdsState,
  id: string,
  to: string,
  times: Record<'began' | 'ended', number>,
): void {
  const { shape } = state.clusters.get(id) ?? requireResource(state.instances, id, 'DBInstanceNotFound', 'DBInstance');
  const resourceId = getResourceId(shape);
  const from = shape.EngineVersion;
  shape.EngineVersion = to;
  state.upgrades = [...(state.upgrades ?? []), { resourceId, from, ...times }];

  const build = (madeAt: number, fields: object) => ({
    shape: { ...fields, SnapshotCreateTime: new Date(madeAt) },
    madeAt,
    course: holdStatus('available', 100),
  });
  const before = `preupgrade-${id}-${times.began}`;
  if (state.clusters.has(id)) {
    const names = { DBClusterSnapshotIdentifier: before, DBClusterIdentifier: id, DbClusterResourceId: resourceId };
    state.clusterSnapshots.set(before, build(times.began, { ...names, EngineVersion: from, SnapshotType: 'manual' }));
    return;
  }

  const add = (name: string, madeAt: number, EngineVersion: string | undefined) => {
    const names = { DBSnapshotIdentifier: `rds:${name}`, DBInstanceIdentifier: id, DbiResourceId: resourceId };
    state.snapshots.set(name, build(madeAt, { ...names, EngineVersion, SnapshotType: 'automated' }));
  };
  add(before, times.began, from);
  add(`${id}-${times.ended}`, times.ended, to);
}
