import type { Digest } from '../canonical.ts';
import { MULTI_AZ_CLUSTER_LENGTH } from '../names.ts';
import type { RdsTarget, SnapshotCopies } from '../restore/rds.ts';
import type { SnapshotReference } from '../snapshots/snapshots.ts';

/** Tags of everything that a drill creates in RDS. Only what has the first can be changed or deleted by a drill. */
export const DRILL_TAG = {
  network: 'ledgerhold:drill',
  node: 'ledgerhold:drill-node',
  /** When the drill began. Copies of another drill are not used. */
  began: 'ledgerhold:drill-began',
  /** When the restore of this copy was requested. */
  asked: 'ledgerhold:drill-asked',
} as const;

/** All copies have such names, and nothing else may have one. */
export const DRILL_PREFIX = 'ledgerhold-drill-';

/** Where copies may be: a network without a route out. */
export interface DrillPlace {
  readonly subnetGroup: string;
  readonly securityGroup: string;
}

/** The only port that the isolated network allows. */
export const DRILL_PORT = 5432;

/** A restore may take 4 hours. Deleting copies before and after it takes minutes. No drill runs longer than this. */
export const LONGEST_DRILL_HOURS = 8;

/** Which drill of which node. */
export interface DrillOf {
  readonly network: string;
  readonly node: string;
  readonly began: string;
}

/** Tags that a copy of this drill has. */
export const drillTags = ({ network, node, began }: DrillOf): Record<string, string> => ({
  [DRILL_TAG.network]: network,
  [DRILL_TAG.node]: node,
  [DRILL_TAG.began]: began,
});

/**
 * Whether a drill of `node` may delete a copy with these tags: one of the same node, or one whose drill must be over. Its
 * own node may have no schedule any more.
 */
export function isToDelete(
  tags: Readonly<Record<string, string>>,
  { network, node }: Omit<DrillOf, 'began'>,
  now: Date,
) {
  if (tags[DRILL_TAG.network] !== network) return false;
  const hours = (now.getTime() - Date.parse(tags[DRILL_TAG.began] ?? '')) / 3_600_000;
  return tags[DRILL_TAG.node] === node || hours > LONGEST_DRILL_HOURS;
}

const DIGITS = 12;
/** A copy may be a Multi-AZ cluster, whose name is the shortest. */
const COMPONENT_LENGTH = MULTI_AZ_CLUSTER_LENGTH - DRILL_PREFIX.length - '-'.length - DIGITS;

/**
 * The copy of a snapshot: of the same class as the source, so that the measured time is that of a real restore, but in
 * the isolated network, with one instance and default parameters, and free to be deleted.
 */
export function drillTarget(snapshot: SnapshotReference, { subnetGroup, securityGroup }: DrillPlace, digest: Digest) {
  const { instanceClass, serverless } = snapshot.settings;
  const { network, node, component } = snapshot;
  const name = digest(new TextEncoder().encode(`${network}/${node}/${component}`)).slice(0, DIGITS);
  return {
    kind: 'rds',
    beside: `${DRILL_PREFIX}${component.slice(0, COMPONENT_LENGTH).replace(/-$/, '')}-${name}`,
    snapshot: {
      ...snapshot,
      settings: {
        ...(instanceClass !== undefined && { instanceClass }),
        ...(serverless !== undefined && { serverless }),
        ...{ subnetGroup, securityGroups: [securityGroup], port: DRILL_PORT },
        ...{ multiAz: false, iamAuthentication: false, deletionProtection: false },
      },
    },
  } satisfies RdsTarget;
}

/** When the first restore was requested. Undefined if no copy exists. */
export async function restoreBegan(
  targets: readonly RdsTarget[],
  { find }: Pick<SnapshotCopies, 'find'>,
): Promise<Date | undefined> {
  const found = await Promise.all(targets.map((target) => find(target)));
  const times = found.map((copy) => Date.parse(copy?.tags[DRILL_TAG.asked] ?? '')).filter(Number.isFinite);
  return times.length === 0 ? undefined : new Date(Math.min(...times));
}
