import type { Digest } from '../canonical.ts';
import { MULTI_AZ_CLUSTER_LENGTH } from '../names.ts';
import type { RdsTarget, SnapshotCopies } from '../restore/rds.ts';
import type { SnapshotReference } from '../snapshots/snapshots.ts';

/** Tags on everything that a drill creates in RDS. A drill can only change or delete what has the `network` tag. */
export const DRILL_TAG = {
  network: 'ledgerhold:drill',
  node: 'ledgerhold:drill-node',
  /** The tag that holds the drill's start time. A drill uses only the database copies tagged with its own. */
  began: 'ledgerhold:drill-began',
  /** When the restore of this copy was requested. */
  asked: 'ledgerhold:drill-asked',
} as const;

/** Name prefix reserved for the database copies that drills restore. */
export const DRILL_PREFIX = 'ledgerhold-drill-';

/** The folder of a second vault in which its own account records its drills. */
export const COPY_DRILLS_PREFIX = 'copy-drills/';

/** The isolated network, without outbound routes, into which drills restore their copies. */
export interface DrillNetwork {
  readonly subnetGroup: string;
  readonly securityGroup: string;
}

/** The only port that the isolated network allows. */
export const DRILL_PORT = 5432;

/** RDS loads data lazily, so that even terabytes are available within an hour. */
export const MAX_RESTORE_HOURS = 4;

export const hasTimeToRestore = (requestedAt: Date, now: Date): boolean =>
  now.getTime() - requestedAt.getTime() <= MAX_RESTORE_HOURS * 3_600_000;

/** Deleting copies before and after the restore takes minutes. No drill runs longer than this. */
export const MAX_DRILL_HOURS = 8;

/** Identifies one drill of one node. */
export interface DrillRef {
  readonly network: string;
  readonly node: string;
  readonly began: string;
}

/** Tags that a copy of this drill has. */
export const buildDrillTags = ({ network, node, began }: DrillRef): Record<string, string> => ({
  [DRILL_TAG.network]: network,
  [DRILL_TAG.node]: node,
  [DRILL_TAG.began]: began,
});

/**
 * Whether a drill of `node` may delete a copy with these tags: a copy of the same node, or one whose drill must have
 * ended. The latter cleans up after nodes that have been removed from the schedule.
 */
export function isOwnOrExpiredDrillCopy(
  tags: Readonly<Record<string, string>>,
  { network, node }: Omit<DrillRef, 'began'>,
  now: Date,
) {
  if (tags[DRILL_TAG.network] !== network) return false;
  const hours = (now.getTime() - Date.parse(tags[DRILL_TAG.began] ?? '')) / 3_600_000;
  return tags[DRILL_TAG.node] === node || hours > MAX_DRILL_HOURS;
}

const DIGITS = 12;
/** A copy may be a Multi-AZ cluster, which has the strictest limit on name length. */
const COMPONENT_LENGTH = MULTI_AZ_CLUSTER_LENGTH - DRILL_PREFIX.length - '-'.length - DIGITS;

/** The name under which a drill restores a snapshot. */
export function getDrillCopyName({ network, node, component }: SnapshotReference, digest: Digest): string {
  const name = digest(new TextEncoder().encode(`${network}/${node}/${component}`)).slice(0, DIGITS);
  return `${DRILL_PREFIX}${component.slice(0, COMPONENT_LENGTH).replace(/-$/, '')}-${name}`;
}

/**
 * Builds the restore target of a drill. It has the source's instance class, so that the measured time is realistic,
 * but is in the isolated network, with one instance, default parameters and no deletion protection.
 */
export function buildIsolatedRestoreTarget(
  snapshot: SnapshotReference,
  { subnetGroup, securityGroup }: DrillNetwork,
  digest: Digest,
) {
  const { instanceClass, serverless } = snapshot.settings;
  return {
    kind: 'rds',
    beside: getDrillCopyName(snapshot, digest),
    snapshot: {
      ...snapshot,
      settings: {
        ...(instanceClass !== undefined && { instanceClass }),
        ...(serverless !== undefined && { serverless }),
        subnetGroup,
        securityGroups: [securityGroup],
        port: DRILL_PORT,
        multiAz: false,
        iamAuthentication: false,
        deletionProtection: false,
      },
    },
  } satisfies RdsTarget;
}

/** When the first restore was requested. Undefined if no copy exists. */
export async function findEarliestRestoreRequestTime(
  targets: readonly RdsTarget[],
  { find }: Pick<SnapshotCopies, 'find'>,
): Promise<Date | undefined> {
  const found = await Promise.all(targets.map((target) => find(target)));
  const times = found.map((copy) => Date.parse(copy?.tags[DRILL_TAG.asked] ?? '')).filter(Number.isFinite);
  return times.length === 0 ? undefined : new Date(Math.min(...times));
}
