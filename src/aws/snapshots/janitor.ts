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
} from '#core/aws/deployed-names.ts';
import { attemptFields, ComponentName } from '#core/names.ts';
import {
  type ManagedSnapshot,
  type SnapshotJanitor,
  type SnapshotRemoval,
  SnapshotsUnavailable,
} from '#core/snapshots/janitor.ts';
import { type RdsRef, type SnapshotKind, TAG } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readSnapshotScope } from '#vault/sets/snapshot-scope.ts';
import { translateAwsError } from '../clients/translate-error.ts';
import { toTagRecord } from './describe.ts';
import { getRdsErrorCode } from './errors.ts';
import { fetchSnapshotQuotas } from './quotas.ts';

/** Error codes without the `Fault` suffix, as `getRdsErrorCode` returns them. */
const NOT_FOUND_CODES = ['DBSnapshotNotFound', 'DBClusterSnapshotNotFound'];
/** RDS is still working on the snapshot. A later retention run deletes it. */
const BUSY_CODES = ['InvalidDBSnapshotState', 'InvalidDBClusterSnapshotState'];

/**
 * Lists and deletes one network's snapshots in this account and Region. Both name and tags must match. With `vault`,
 * a listing is filtered by the node's servers.
 */
export function createSnapshotJanitor(client: RDSClient, network: string, vault?: Vault): SnapshotJanitor {
  const listOwned = async (node: string, servers?: readonly RdsRef[]): Promise<ManagedSnapshot[]> => {
    const listed = await Array.fromAsync(listManualSnapshots(client, servers));
    return listed.flatMap((each) => toManagedSnapshotIfOwned(each, network, node) ?? []);
  };

  return {
    list: async (node) => {
      const scope = vault && (await readSnapshotScope(vault, node));
      if (scope === undefined) return listOwned(node);

      // A renamed server takes its snapshots along, so only the whole listing can show that one is gone.
      const found = await listOwned(node, scope.servers);
      const ids = new Set(found.map(({ id }) => id));
      return scope.expectedIds.every((id) => ids.has(id)) ? found : listOwned(node);
    },
    fetchQuotas: () => fetchSnapshotQuotas(client),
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
  /** As RDS has described it. */
  readonly described: DBSnapshot & DBClusterSnapshot;
}

/** RDS does not document how many values a filter may have. */
const SERVERS_PER_FILTER = 20;

/** One request for each batch of servers of this kind. Without `servers`, one for the whole account. */
function buildListingRequests(kind: SnapshotKind, servers: readonly RdsRef[] | undefined) {
  const request = { SnapshotType: 'manual', MaxRecords: 100 };
  if (servers === undefined) return [request];

  const ids = new Set(servers.filter((server) => server.kind === kind).map(({ id }) => id));
  const batches = Map.groupBy(ids, (_, index) => Math.floor(index / SERVERS_PER_FILTER));
  return [...batches.values()].map((Values) => ({ ...request, Filters: [{ Name: `db-${kind}-id`, Values }] }));
}

/**
 * The manual snapshots of these servers, or else of the account, 100 a call. RDS cannot filter by tag or prefix.
 * Throws `SnapshotsUnavailable`.
 */
export async function* listManualSnapshots(
  client: RDSClient,
  servers?: readonly RdsRef[],
): AsyncGenerator<ManualSnapshot> {
  try {
    for (const request of buildListingRequests('instance', servers)) {
      for await (const { DBSnapshots = [] } of paginateDescribeDBSnapshots({ client }, request))
        yield* DBSnapshots.map((each) => toManualSnapshot('instance', each));
    }

    for (const request of buildListingRequests('cluster', servers)) {
      for await (const { DBClusterSnapshots = [] } of paginateDescribeDBClusterSnapshots({ client }, request))
        yield* DBClusterSnapshots.map((each) => toManualSnapshot('cluster', each));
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
  described: found,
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

const createUnavailableError = (failureDescription: string, cause: unknown): unknown =>
  translateAwsError(cause, {
    toError: ({ reason, denial }) =>
      new SnapshotsUnavailable(
        `RDS did not ${failureDescription}: ${reason}`,
        denial === undefined
          ? 'Wait for the next hour: retention resumes where it stopped.'
          : 'On AWS, deploy the stack again: only its retention role may do this. On your own machine, grant its user this permission.',
      ),
  });
