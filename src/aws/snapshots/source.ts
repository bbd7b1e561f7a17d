import type { RDSClient } from '@aws-sdk/client-rds';
import type { Clock } from '#core/ports.ts';
import {
  assertReadyForSnapshot,
  BACKING_UP,
  RECOVER_DELETED,
  SnapshotInProgress,
  SourceUnusable,
} from '#core/snapshots/rds.ts';
import type { SnapshotKind } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import { fetchRdsSourceFacts, type RdsSourceFacts } from './describe.ts';
import type { RdsRefused } from './errors.ts';
import { addGlobalRole } from './global-database.ts';

export interface RdsSource {
  readonly kind: SnapshotKind;
  readonly id: string;
}

export interface RdsDeps {
  readonly rds: RDSClient;
  readonly vault: Vault;
  readonly clock: Clock;
  /** `aws.tags` of the config. Snapshots get them, and their database's tags, which win. */
  readonly ownerTags?: Readonly<Record<string, string>>;
}

/** Describes the source, and throws if a snapshot of it cannot be taken or would be of no use. */
export async function requireUsableSource(
  kind: SnapshotKind,
  id: string,
  { rds }: Pick<RdsDeps, 'rds'>,
  /** True if this attempt's snapshot has already started, which is why the source is busy. */
  isSnapshotStarted = false,
): Promise<RdsSourceFacts> {
  const described = await fetchRdsSourceFacts(rds, kind, id);
  if (described === undefined) throw createMissingSourceError(kind, id);
  const found = await addGlobalRole(rds, described);
  if (found.memberOf !== undefined) {
    const remedy = `Write rdsCluster: ${found.memberOf} in place of rds: ${id}.`;
    throw new SourceUnusable(`${id} is an instance of the cluster ${found.memberOf}, which has the data`, remedy);
  }
  if (found.replicaOf !== undefined) {
    const why = `${id} is a read replica of ${found.replicaOf}, which may lag behind without notice`;
    const afterSwitchover = `If the global database ${found.globalDatabase} was switched over, switch it back, or back the node up in the primary’s Region as docs/upgrade-postgres.md says.`;
    throw new SourceUnusable(why, found.globalDatabase === undefined ? 'Name the primary.' : afterSwitchover);
  }
  // Check the status last, so that problems that waiting cannot fix are reported first.
  if (!isSnapshotStarted) assertReadyForSnapshot(kind, id, found.status);
  return found;
}

/** Like `requireUsableSource`, but accepts a source whose snapshot would only have to wait for its turn. */
export async function requireSourceUsableInTurn(
  kind: SnapshotKind,
  id: string,
  deps: Pick<RdsDeps, 'rds'>,
): Promise<RdsSourceFacts> {
  const found = await requireUsableSource(kind, id, deps, true);
  if (found.status !== BACKING_UP) assertReadyForSnapshot(kind, id, found.status);
  return found;
}

const createMissingSourceError = (kind: SnapshotKind, id: string) =>
  new SourceUnusable(
    `RDS has no ${kind} ${id} in this account and Region`,
    kind === 'instance'
      ? `${RECOVER_DELETED} If the name is wrong, correct \`rds\` and deploy again; a cluster is named with \`rdsCluster\`.`
      : `${RECOVER_DELETED} If the name is wrong, correct \`rdsCluster\` and deploy again; an instance is named with \`rds\`.`,
  );

/** Translates a refused snapshot request into an error with a specific remedy. */
export function translateSnapshotRefusal(sourceId: string, error: RdsRefused): Error {
  const { code } = error;
  if (/^InvalidDB(Instance|Cluster|ClusterSnapshot)State$/.test(code)) {
    // The server was ready a moment ago, so another snapshot has come first.
    return new SnapshotInProgress(sourceId, 'in a state in which RDS takes no snapshot', { cause: error });
  }
  if (code === 'SnapshotQuotaExceeded') {
    return new SourceUnusable(
      `the account may hold no more snapshots, so none of ${sourceId} can be taken`,
      'Have the quota raised, keep fewer backups, or delete manual snapshots that nobody needs.',
    );
  }
  if (code === 'KMSKeyNotAccessible') {
    return new SourceUnusable(
      `RDS cannot use the KMS key that ${sourceId} is encrypted with`,
      'Enable the key, or cancel its deletion, and see that its policy lets RDS use it.',
    );
  }
  return error;
}
