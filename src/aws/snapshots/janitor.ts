import {
  DeleteDBClusterSnapshotCommand,
  DeleteDBSnapshotCommand,
  paginateDescribeDBClusterSnapshots,
  paginateDescribeDBSnapshots,
  type RDSClient,
  type Tag,
} from '@aws-sdk/client-rds';
import * as z from 'zod';
import { type Attempt, snapshotId, snapshotName, snapshotPrefix } from '../../core/deployed-names.ts';
import { attemptFields, ComponentName } from '../../core/names.ts';
import {
  type OwnSnapshot,
  type SnapshotJanitor,
  type SnapshotRemoval,
  SnapshotsUnavailable,
} from '../../core/snapshots/janitor.ts';
import { type SnapshotKind, TAG } from '../../core/snapshots/snapshots.ts';
import { sha256 } from '../../io/digest.ts';
import { tagsOf } from './describe.ts';

/** Codes as `codeOf` gives them. */
const GONE = ['DBSnapshotNotFound', 'DBClusterSnapshotNotFound'];
/** RDS is still working on it. A later run deletes it. */
const BUSY = ['InvalidDBSnapshotState', 'InvalidDBClusterSnapshotState'];

/** The snapshots of one network in this account and Region. Both name and tags must match. */
export function snapshotJanitor(client: RDSClient, network: string): SnapshotJanitor {
  return {
    list: async (node) => {
      const found: OwnSnapshot[] = [];
      for await (const each of manualSnapshots(client)) {
        const own = ownSnapshot(each, network, node);
        if (own !== undefined) found.push(own);
      }
      return found;
    },
    remove: (snapshot) => remove(client, network, snapshot),
  };
}

interface Found {
  readonly kind: SnapshotKind;
  readonly id: string | undefined;
  readonly status: string | undefined;
  readonly key: string | undefined;
  readonly tags: readonly Tag[];
}

/** All manual snapshots of the account, 100 a call: RDS cannot filter by tag or prefix. Throws `SnapshotsUnavailable`. */
export async function* manualSnapshots(client: RDSClient): AsyncGenerator<Found> {
  const wanted = { SnapshotType: 'manual', MaxRecords: 100 };
  try {
    for await (const { DBSnapshots = [] } of paginateDescribeDBSnapshots({ client }, wanted)) {
      for (const { DBSnapshotIdentifier: id, Status: status, KmsKeyId: key, TagList: tags = [] } of DBSnapshots)
        yield { kind: 'instance', id, status, key, tags };
    }
    for await (const { DBClusterSnapshots = [] } of paginateDescribeDBClusterSnapshots({ client }, wanted)) {
      for (const {
        DBClusterSnapshotIdentifier: id,
        Status: status,
        KmsKeyId: key,
        TagList: tags = [],
      } of DBClusterSnapshots)
        yield { kind: 'cluster', id, status, key, tags };
    }
  } catch (error) {
    throw unavailable('list the snapshots', error);
  }
}

/** The attempt that the tags of a snapshot name, if its name in RDS follows from them. */
export function attemptOf({ kind, id, tags }: Found): Attempt | undefined {
  const { network, node, component, slot, fence } = TAG;
  const tagged = tagsOf(tags);
  const attempt = AttemptOfTags.safeParse({
    network: tagged[network],
    node: tagged[node],
    component: tagged[component],
    slot: tagged[slot],
    fence: Number(tagged[fence]),
  });
  return attempt.success && snapshotName(kind, attempt.data, sha256) === id ? attempt.data : undefined;
}

const AttemptOfTags = z.object({ ...attemptFields, component: ComponentName });

function ownSnapshot(found: Found, network: string, node: string): OwnSnapshot | undefined {
  const { kind, id: name, status } = found;
  const attempt = attemptOf(found);
  if (name === undefined || status === undefined) return undefined;
  if (attempt?.network !== network || attempt.node !== node) return undefined;
  const { slot, fence } = attempt;
  const id = snapshotId(attempt, sha256);
  return { kind, id, ...(name === id ? {} : { name }), status, slot, fence };
}

async function remove(client: RDSClient, network: string, snapshot: OwnSnapshot): Promise<SnapshotRemoval> {
  const { kind, name: id = snapshot.id } = snapshot;
  // The role cannot delete others either. This finds a wrong call earlier.
  if (!id.startsWith(snapshotPrefix(network))) {
    throw new SnapshotsUnavailable(`${id} is not a snapshot of ${network}`, 'This is a bug: report it.');
  }
  const command =
    kind === 'instance'
      ? new DeleteDBSnapshotCommand({ DBSnapshotIdentifier: id })
      : new DeleteDBClusterSnapshotCommand({ DBClusterSnapshotIdentifier: id });
  try {
    await (command instanceof DeleteDBSnapshotCommand ? client.send(command) : client.send(command));
    return 'removed';
  } catch (error) {
    const code = codeOf(error);
    if (GONE.includes(code)) return 'gone';
    if (BUSY.includes(code)) return 'busy';
    throw unavailable(`delete the snapshot ${id}`, error);
  }
}

const codeOf = (error: unknown): string => (error instanceof Error ? error.name.replace(/Fault$/, '') : '');

function unavailable(what: string, cause: unknown) {
  const why = codeOf(cause) || 'no answer';
  const remedy = /^(AccessDenied|Unauthorized)/.test(why)
    ? 'On AWS, deploy the stack again: only its role of retention may do this. On a machine of your own, let its user do it.'
    : 'Wait for the next hour: retention goes on where it stopped.';
  return new SnapshotsUnavailable(`RDS did not ${what}: ${why}`, remedy, { cause });
}
