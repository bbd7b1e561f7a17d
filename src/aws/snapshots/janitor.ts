import {
  type DBClusterSnapshot,
  type DBSnapshot,
  DeleteDBClusterSnapshotCommand,
  DeleteDBSnapshotCommand,
  DescribeDBClusterSnapshotsCommand,
  DescribeDBSnapshotsCommand,
  paginateDescribeDBClusterSnapshots,
  paginateDescribeDBSnapshots,
  type RDSClient,
  type Tag,
} from '@aws-sdk/client-rds';
import * as z from 'zod';
import {
  buildSnapshotId,
  buildSnapshotName,
  type CaptureAttempt,
  getSnapshotPrefix,
} from '../../core/deployed-names.ts';
import { attemptFields, ComponentName } from '../../core/names.ts';
import {
  type ManagedSnapshot,
  type SnapshotJanitor,
  type SnapshotRemoval,
  SnapshotsUnavailable,
} from '../../core/snapshots/janitor.ts';
import { type SnapshotKind, TAG } from '../../core/snapshots/snapshots.ts';
import { sha256 } from '../../io/digest.ts';
import { toTagRecord } from './describe.ts';
import { getRdsErrorCode } from './errors.ts';

/** Error codes without the `Fault` suffix, as `getRdsErrorCode` returns them. */
const NOT_FOUND_CODES = ['DBSnapshotNotFound', 'DBClusterSnapshotNotFound'];
/** RDS is still working on the snapshot. A later retention run deletes it. */
const BUSY_CODES = ['InvalidDBSnapshotState', 'InvalidDBClusterSnapshotState'];

/** Lists and deletes one network's snapshots in this account and Region. Both name and tags must match. */
export function createSnapshotJanitor(client: RDSClient, network: string): SnapshotJanitor {
  return {
    list: async (node) => {
      const found: ManagedSnapshot[] = [];
      for await (const each of listManualSnapshots(client)) {
        const own = toManagedSnapshotIfOwned(each, network, node);
        if (own !== undefined) found.push(own);
      }
      return found;
    },
    remove: async ({ kind, id, name = id }) => {
      // IAM also denies deleting other snapshots. This check catches a wrong call earlier.
      if (!name.startsWith(getSnapshotPrefix(network))) {
        throw new SnapshotsUnavailable(`${name} is not a snapshot of ${network}`, 'This is a bug: report it.');
      }
      return (await isGone(client, kind, name)) ? 'gone' : deleteSnapshot(client, kind, name);
    },
  };
}

/** The right to delete depends on a tag, which a deleted snapshot lacks: IAM would deny deleting it again. */
const isGone = (client: RDSClient, kind: SnapshotKind, id: string): Promise<boolean> =>
  (kind === 'instance'
    ? client.send(new DescribeDBSnapshotsCommand({ DBSnapshotIdentifier: id }))
    : client.send(new DescribeDBClusterSnapshotsCommand({ DBClusterSnapshotIdentifier: id }))
  ).then(
    () => false,
    (error: unknown) => NOT_FOUND_CODES.includes(getRdsErrorCode(error)),
  );

interface ManualSnapshot {
  readonly kind: SnapshotKind;
  readonly id: string | undefined;
  readonly status: string | undefined;
  readonly key: string | undefined;
  readonly tags: readonly Tag[];
  /** The database that it was taken from. */
  readonly source?: string | undefined;
  readonly createdAt?: Date | undefined;
  /** For a copy of an instance's snapshot: when the original was taken. */
  readonly originalCreatedAt?: Date | undefined;
}

/** All manual snapshots of the account, 100 a call: RDS cannot filter by tag or prefix. Throws `SnapshotsUnavailable`. */
export async function* listManualSnapshots(client: RDSClient): AsyncGenerator<ManualSnapshot> {
  const filter = { SnapshotType: 'manual', MaxRecords: 100 };
  try {
    for await (const { DBSnapshots = [] } of paginateDescribeDBSnapshots({ client }, filter)) {
      for (const each of DBSnapshots) yield toManualSnapshot('instance', each);
    }
    for await (const { DBClusterSnapshots = [] } of paginateDescribeDBClusterSnapshots({ client }, filter)) {
      for (const each of DBClusterSnapshots) yield toManualSnapshot('cluster', each);
    }
  } catch (error) {
    throw createUnavailableError('list the snapshots (rds:DescribeDBSnapshots, rds:DescribeDBClusterSnapshots)', error);
  }
}

const toManualSnapshot = (kind: SnapshotKind, found: DBSnapshot & DBClusterSnapshot): ManualSnapshot => ({
  kind,
  id: found.DBSnapshotIdentifier ?? found.DBClusterSnapshotIdentifier,
  source: found.DBInstanceIdentifier ?? found.DBClusterIdentifier,
  status: found.Status,
  key: found.KmsKeyId,
  tags: found.TagList ?? [],
  createdAt: found.SnapshotCreateTime,
  originalCreatedAt: found.OriginalSnapshotCreateTime,
});

/** Reads the backup attempt from a snapshot's tags. Undefined unless the snapshot's name matches those tags. */
export function parseAttemptFromTags({ kind, id, tags }: ManualSnapshot): CaptureAttempt | undefined {
  const { network, node, component, slot, fence } = TAG;
  const tagged = toTagRecord(tags);
  const attempt = TaggedAttempt.safeParse({
    network: tagged[network],
    node: tagged[node],
    component: tagged[component],
    slot: tagged[slot],
    fence: Number(tagged[fence]),
  });
  return attempt.success && buildSnapshotName(kind, attempt.data, sha256) === id ? attempt.data : undefined;
}

const TaggedAttempt = z.object({ ...attemptFields, component: ComponentName });

function toManagedSnapshotIfOwned(found: ManualSnapshot, network: string, node: string): ManagedSnapshot | undefined {
  const { kind, id: name, status } = found;
  const attempt = parseAttemptFromTags(found);
  if (name === undefined || status === undefined) return undefined;
  if (attempt?.network !== network || attempt.node !== node) return undefined;
  const { slot, fence } = attempt;
  const id = buildSnapshotId(attempt, sha256);
  return { kind, id, ...(name === id ? {} : { name }), status, slot, fence };
}

export async function deleteSnapshot(client: RDSClient, kind: SnapshotKind, id: string): Promise<SnapshotRemoval> {
  try {
    if (kind === 'instance') await client.send(new DeleteDBSnapshotCommand({ DBSnapshotIdentifier: id }));
    else await client.send(new DeleteDBClusterSnapshotCommand({ DBClusterSnapshotIdentifier: id }));
    return 'removed';
  } catch (error) {
    const code = getRdsErrorCode(error);
    if (NOT_FOUND_CODES.includes(code)) return 'gone';
    if (BUSY_CODES.includes(code)) return 'busy';
    throw createUnavailableError(`delete the snapshot ${id}`, error);
  }
}

function createUnavailableError(failureDescription: string, cause: unknown) {
  const why = getRdsErrorCode(cause) || 'no answer';
  const remedy = /^(AccessDenied|Unauthorized)/.test(why)
    ? 'On AWS, deploy the stack again: only its retention role may do this. On your own machine, grant its user this permission.'
    : 'Wait for the next hour: retention resumes where it stopped.';
  return new SnapshotsUnavailable(`RDS did not ${failureDescription}: ${why}`, remedy, { cause });
}
