import { ANSWERING_STATUSES, BUSY_STATUSES, isOriginalComplete, READY_STATUSES } from '../snapshots/rds.ts';
import { type SnapshotKind, TAG } from '../snapshots/snapshots.ts';
import type { RestorePlan, Target } from './plan.ts';
import type { DatabaseTies, TieScope } from './rds-ties.ts';

export type RdsTarget = Extract<Target, { kind: 'rds' }>;

/** Identifies a restored RDS instance or cluster. `beside` is its name. */
export interface NamedInRds {
  readonly beside: string;
  readonly snapshot: Pick<RdsTarget['snapshot'], 'kind'>;
  readonly replaces?: RdsTarget['replaces'];
}

/** Where a restored database can be reached. */
export interface RdsEndpoint {
  readonly host: string;
  readonly port: number;
}

/** The instance or cluster that has the planned name. */
export interface FoundCopy {
  readonly id?: string;
  /** A rename keeps it. */
  readonly resourceId?: string | undefined;
  readonly masterUser?: string | undefined;
  /** The database that RDS has created with the server. */
  readonly initialDatabase?: string | undefined;
  readonly instanceClass?: string | undefined;
  readonly status: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly endpoint?: RdsEndpoint;
  readonly createdAt?: Date | undefined;
  /** The limit of an instance's storage autoscaling; undefined if that is off. */
  readonly maxStorageGibibytes?: number | undefined;
  /** How much of its storage is loaded from the snapshot; of a cluster, the least. Only while RDS reports it. */
  readonly loadedPercent?: number | undefined;
  /** The instances of a cluster, the writer first. An Aurora cluster without one cannot be reached. */
  readonly members: readonly (Pick<FoundCopy, 'status' | 'resourceId' | 'instanceClass'> & { readonly id: string })[];
}

export const RESTORED_FROM_TAG = 'ledgerhold:restored-from';
export const RESTORED_NODE_TAG = 'ledgerhold:restored-node';
export const RESTORED_COMPONENT_TAG = 'ledgerhold:restored-component';
const RESTORED_TO_TAG = 'ledgerhold:restored-to';
/** Only CloudFormation can set it, and it does so on every database that it creates. */
export const STACK_TAG = 'aws:cloudformation:stack-name';

/** Builds the tags by which any later `apply` recognizes an instance or cluster that this plan created. */
export const buildRestoreTags = (
  set: { readonly manifest: string },
  { snapshot, log }: RdsTarget,
): Record<string, string> => ({
  [RESTORED_FROM_TAG]: set.manifest,
  [RESTORED_COMPONENT_TAG]: snapshot.component,
  [RESTORED_NODE_TAG]: `${snapshot.network}/${snapshot.node}`,
  ...(log && { [RESTORED_TO_TAG]: log.to }),
});

/** The notes of a backup whose database a restore has created, as its tags say. Undefined for any other database. */
export function buildOriginNotes(
  tags: Readonly<Record<string, string>>,
  createdAt: Date | undefined,
): Record<string, string> | undefined {
  const {
    [RESTORED_FROM_TAG]: restoredFrom,
    [RESTORED_COMPONENT_TAG]: restoredComponent,
    [RESTORED_TO_TAG]: restoredTo,
  } = tags;
  if (restoredFrom === undefined || restoredComponent === undefined || createdAt === undefined) return undefined;
  return { restoredFrom, restoredComponent, restoredAt: createdAt.toISOString(), ...(restoredTo && { restoredTo }) };
}

/** Reads those notes from a manifest's facts. `manifest` is the digest of the restored backup's. */
export function findOrigin(facts: Readonly<Record<string, string>>, component: string) {
  const [manifest, of, at, to] = ['From', 'Component', 'At', 'To'].map((name) => facts[`${component}.restored${name}`]);
  return manifest === undefined || of === undefined || at === undefined ? undefined : { manifest, of, at, to };
}

export type CopyStep =
  | { readonly next: 'restore' }
  /** The cluster is available, but has no instance. */
  | { readonly next: 'add-instance' }
  | { readonly next: 'wait'; readonly status: string }
  | ({ readonly next: 'done'; readonly endpoint: RdsEndpoint } & Pick<FoundCopy, 'loadedPercent'>)
  /** The planned name belongs to an instance or cluster that this plan did not create. */
  | { readonly next: 'taken' }
  | { readonly next: 'failed'; readonly status: string };

/** Statuses before `available`, from the documentation of RDS. Any other status is a failure. */
const IN_PROGRESS_STATUSES = [...BUSY_STATUSES, 'preparing-data-migration'];

export const isBusyOrReady = (status: string): boolean => [...IN_PROGRESS_STATUSES, ...READY_STATUSES].includes(status);

/** An Aurora cluster needs instances of its own; a Multi-AZ cluster comes with them. */
export const isAuroraClusterTarget = ({ snapshot: { kind, engine } }: RdsTarget): boolean =>
  kind === 'cluster' && engine.startsWith('aurora');

/** The next step for one target. `found` is undefined if nothing has its name. */
export function getNextRdsRestoreStep(
  target: RdsTarget,
  tags: Readonly<Record<string, string>>,
  found?: FoundCopy,
): CopyStep {
  if (found === undefined) return { next: 'restore' };
  if (Object.entries(tags).some(([name, value]) => found.tags[name] !== value)) return { next: 'taken' };
  for (const { status } of [found, ...found.members]) {
    if (!ANSWERING_STATUSES.includes(status)) return { next: isBusyOrReady(status) ? 'wait' : 'failed', status };
  }
  // Missing instances are checked last, because RDS adds no instance to a cluster that it is still creating.
  if (isAuroraClusterTarget(target) && found.members.length === 0) return { next: 'add-instance' };
  return found.endpoint === undefined
    ? { next: 'wait', status: 'available, without an endpoint yet' }
    : { next: 'done', endpoint: found.endpoint, loadedPercent: found.loadedPercent };
}

/** Whether a snapshot has the tags from its reference. */
export const matchesSnapshotReferenceTags = (
  { snapshot }: RdsTarget,
  tags: Readonly<Record<string, string>>,
): boolean =>
  [...Object.values(TAG), ...Object.keys(snapshot.tags)].every((name) => tags[name] === snapshot.tags[name]);

/** Why the snapshot that RDS has is not the one of the backup. Undefined if it is. */
export function findSnapshotFault(target: RdsTarget, found: SnapshotState | undefined): string | undefined {
  if (found === undefined) return 'RDS does not have it';
  if (!isOriginalComplete(found.status)) return `its status is ${found.status}`;
  return matchesSnapshotReferenceTags(target, found.tags) ? undefined : 'its tags have changed since it was stored';
}

/** A snapshot as RDS has it now. */
interface SnapshotState {
  readonly status: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly engineVersion?: string;
  readonly kmsKey?: string | undefined;
}

/** Calls to RDS for restoring snapshots and points in time. Reject only with `RdsUnavailable` and `RdsRefused`, unless stated. */
export interface SnapshotCopies {
  /** Undefined if the snapshot is gone. */
  snapshot(target: RdsTarget): Promise<SnapshotState | undefined>;
  /** The instance or cluster with the name `beside`, or else the one that has taken the name of `replaces`; undefined if there is none. */
  find(target: NamedInRds): Promise<FoundCopy | undefined>;
  /** Starts the restore under the planned name. Does nothing if the name was taken meanwhile. */
  restore(target: RdsTarget, tags: Readonly<Record<string, string>>): Promise<void>;
  /**
   * Starts adding the first instance to a restored cluster, or a reader once the cluster has its final name. Does nothing
   * if RDS is not ready for it yet.
   */
  addInstance(
    target: RdsTarget,
    tags: Readonly<Record<string, string>>,
    reader?: { readonly id: string; readonly instanceClass: string | undefined },
  ): Promise<void>;
  /** Starts a change of the name or the master password. Resolves to false if RDS is not ready for it yet. */
  modify(
    kind: SnapshotKind,
    id: string,
    change: { readonly name?: string; readonly password?: string },
  ): Promise<boolean>;
  /** Gives a restored instance the source's limit of storage autoscaling. Resolves to the reason if RDS refuses. */
  enableAutoscaling(target: RdsTarget): Promise<string | undefined>;
  /** What is tied to this instance or cluster. A list that RDS does not give is reported as unchecked. */
  listTies(kind: SnapshotKind, id: string, scope?: TieScope): Promise<DatabaseTies>;
  /** The proxies among its ties, for the checks that poll. */
  listProxies(kind: SnapshotKind, id: string): Promise<string[]>;
}

/** Whether the plan has databases in RDS, and all of them get the names of the old ones. */
export function takesOldNames(plan: RestorePlan): boolean {
  const targets = listRdsTargets(plan);
  return targets.length > 0 && targets.every(([, { replaces }]) => replaces !== undefined);
}

/** The components in RDS. Components that share a new instance all get the first one's target. */
export function listRdsTargets({ components }: RestorePlan): [component: string, RdsTarget][] {
  const all = components.flatMap(({ component, target }) => (target.kind === 'rds' ? [{ component, target }] : []));
  return all.map(({ component, target }) => {
    const first = all.find((each) => each.target.beside === target.beside);
    return [component, first?.target ?? target];
  });
}
