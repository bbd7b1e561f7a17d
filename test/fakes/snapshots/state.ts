import type {
  BlueGreenDeployment,
  DBCluster,
  DBClusterSnapshot,
  DBInstance,
  DBSnapshot,
  GlobalClusterMember,
  Integration,
} from '@aws-sdk/client-rds';
import { type Answer, type Params, Refusal } from './wire.ts';

/** Maps a resource's age in seconds to its status. `percent` is a snapshot's progress. */
export type Lifecycle = (seconds: number) => { readonly status: string; readonly percent?: number };

interface Resource<Shape> {
  /** All fields but its status. */
  readonly shape: Shape;
  readonly madeAt: number;
  readonly isCopy?: boolean;
  course: Lifecycle;
}

export type Snapshot = Resource<DBSnapshot>;
export type ClusterSnapshot = Resource<DBClusterSnapshot>;
export type Instance = Resource<DBInstance>;
export type Cluster = Resource<DBCluster>;

/** The mutable state of the fake RDS for one account and Region. Identifiers are in lower case. */
export interface RdsState {
  readonly now: () => Date;
  readonly account: string;
  readonly region: string;
  readonly instances: Map<string, Instance>;
  readonly clusters: Map<string, Cluster>;
  /** Deleted instances and clusters whose automated backups were retained, by their resource id. */
  readonly retained: Map<string, (Instance | Cluster) & { readonly name: string; readonly deletedAt: number }>;
  readonly snapshots: Map<string, Snapshot>;
  readonly clusterSnapshots: Map<string, ClusterSnapshot>;
  /** Maximum number of manual snapshots, counted separately for instances and clusters. */
  quota: number;
  /** Default: RDS does not tell. */
  instanceQuota?: number;
  /** Those that exist although no instance names them. */
  readonly subnetGroups: Set<string>;
  /** The family of each parameter and option group, by name. Default: every group is accepted, and none is described. */
  groups?: Map<string, string>;
  /** The classes that are offered for each major version. Default: every class is accepted, and none is listed. */
  classes?: Map<string, readonly string[]>;
  /** The versions that RDS offers. Default: that of each cluster and cluster snapshot. */
  versions?: readonly string[];
  /** Major upgrades, oldest first. */
  upgrades?: readonly (Record<'resourceId' | 'from', string | undefined> & Record<'began' | 'ended', number>)[];
  /** By name: the instance or cluster to which each RDS Proxy leads. */
  proxies?: Map<string, string>;
  blueGreenDeployments?: readonly BlueGreenDeployment[];
  globalDatabases?: ReadonlyMap<string, readonly GlobalClusterMember[]>;
  integrations?: readonly Integration[];
  /** ARNs of keys that are disabled: nothing can be made or copied with them. */
  readonly disabledKeys: Set<string>;
  /** ARNs of keys whose policy lets no other account use them. */
  readonly closedKeys: Set<string>;
  /** ARNs of keys that AWS manages: what they encrypt can be shared with nobody. */
  readonly defaultKeys: Set<string>;
  /** ARNs of snapshots, and the accounts they are shared with. */
  readonly shared: Map<string, ReadonlySet<string>>;
  /** Other accounts and Regions, from which this one may copy. */
  readonly elsewhere: RdsState[];
  /** Chooses the lifecycle of each new snapshot. Default: available after 120 s. */
  course: (id: string) => Lifecycle;
}

export type Handler = (params: Params, state: RdsState) => Answer;
export type Handlers = Readonly<Record<string, Handler>>;

/** A lifecycle that progresses linearly, and is available after `seconds`. */
export const becomeAvailableAfter =
  (seconds: number): Lifecycle =>
  (passed) =>
    passed >= seconds
      ? { status: 'available', percent: 100 }
      : { status: 'creating', percent: Math.floor((100 * passed) / seconds) };

/** A lifecycle whose status never changes. */
export const holdStatus =
  (status: string, percent = 0): Lifecycle =>
  () => ({ status, percent });

/** A lifecycle that has `status` for `seconds`, and then follows `then`. */
export const holdStatusThen =
  (seconds: number, status: string, then: Lifecycle): Lifecycle =>
  (passed) =>
    passed < seconds ? { status, percent: 0 } : then(passed - seconds);

export const getStatus = (state: RdsState, { madeAt, course }: Pick<Snapshot, 'madeAt' | 'course'>) =>
  course((state.now().getTime() - madeAt) / 1000);

export const requireParam = (params: Params, name: string): string => {
  const value = params[name];
  if (typeof value === 'string' && value !== '') return value;
  throw new Refusal('MissingParameter', `The request must contain the parameter ${name}.`);
};

/** Reads an identifier in lower case. The parameter may also be an ARN, which ends in the identifier. */
export const parseIdParam = (params: Params, name: string): string =>
  requireParam(params, name).toLowerCase().split(':').at(-1) ?? '';

export const buildArn = ({ region, account }: RdsState, kind: string, id: string): string =>
  `arn:aws:rds:${region}:${account}:${kind}:${id}`;

export const parseTags = (params: Params): { Key: string; Value: string }[] =>
  ((params['Tags'] ?? []) as unknown as { Key: string; Value?: string }[]).map(({ Key, Value = '' }) => ({
    Key,
    Value,
  }));

export function requireResource<T>(map: ReadonlyMap<string, T>, id: string, code: string, what: string): T {
  const one = map.get(id);
  if (one !== undefined) return one;
  throw new Refusal(code, `${what} ${id} not found.`, 404);
}

/** RDS's naming rule: a letter, then letters, digits and single hyphens, with no hyphen at the end. */
export function assertValidIdentifier(id: string, longest = 255): void {
  if (/^[a-z](?:-?[a-z0-9])*$/.test(id) && id.length <= longest) return;
  throw new Refusal('InvalidParameterValue', `The parameter ${id} is not a valid identifier.`);
}

export function assertKeyEnabled(state: RdsState, key: string | undefined): void {
  if (key === undefined || !state.disabledKeys.has(key)) return;
  throw new Refusal('KMSKeyNotAccessibleFault', `The KMS key ${key} is disabled.`);
}

/** Returns one page, of 100 records by default. The marker is the index of the next record. */
export function paginate<T>(
  all: readonly T[],
  params: Params,
): { readonly some: readonly T[]; readonly Marker?: string } {
  const from = Number(params['Marker'] ?? 0);
  const most = Number(params['MaxRecords'] ?? 100);
  const some = all.slice(from, from + most);
  return from + most < all.length ? { some, Marker: String(from + most) } : { some };
}
