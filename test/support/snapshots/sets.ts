import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import { Instant, Sha256 } from '#core/names.ts';
import type { CaptureOrder, Captures } from '#core/ports.ts';
import { Captured } from '#core/sets/receipts.ts';
import { buildSnapshotTags, SNAPSHOT_CONTENT, SnapshotReference } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { putDocumentIfAbsent } from '#vault/logs/documents.ts';

/** The reference to a snapshot that a capture of an instance or Aurora cluster leaves. */
export function buildToySnapshotReference(
  order: CaptureOrder,
  kind: SnapshotReference['kind'],
  at: Date,
  kmsKey: string | null = null,
  databasePrefix = 'db',
): SnapshotReference {
  const id = buildSnapshotId(order, sha256);
  const source = `${databasePrefix}-${order.component}`;
  const shelf = 'arn:aws:rds:eu-central-1:111111111111';
  return SnapshotReference.parse({
    format: 'ledgerhold/rds-snapshot/1',
    network: order.network,
    node: order.node,
    slot: order.slot,
    fence: order.fence,
    component: order.component,
    kind,
    id,
    source,
    engineVersion: '15.8',
    engine: kind === 'cluster' ? 'aurora-postgresql' : 'postgres',
    arn: `${shelf}:${kind === 'cluster' ? 'cluster-snapshot' : 'snapshot'}:${id}`,
    sourceArn: `${shelf}:${kind === 'cluster' ? 'cluster' : 'db'}:${source}`,
    createdAt: Instant.parse(at.toISOString()),
    allocatedGibibytes: 20,
    kmsKey,
    tags: buildSnapshotTags(order, order.predecessors),
    settings: {
      instanceClass: 'db.r6g.large',
      subnetGroup: 'private',
      parameterGroup: 'pg15-tuned',
      optionGroup: 'none',
      securityGroups: ['sg-1'],
      port: 5433,
      multiAz: true,
      iamAuthentication: true,
      deletionProtection: true,
    },
  });
}

/** Captures that store snapshot references, without creating the snapshots in RDS. */
export function createSnapshotCaptures(
  vault: Vault,
  kinds: Readonly<Record<string, SnapshotReference['kind']>>,
  now: () => Date,
  kmsKey: string | null = null,
  databasePrefix = 'db',
): Captures {
  return {
    source: ({ component }) => ({ kind: 'rds', at: `${databasePrefix}-${component}` }),
    start: async (order) => JSON.stringify(order),
    poll: async () => ({ ended: true, progress: { bytes: 0 } }),
    attest: async () => {},
    finish: async (handle) => {
      const order = JSON.parse(handle) as CaptureOrder;
      const key = `${order.prefix}${order.component}.snapshot.json`;
      const reference = buildToySnapshotReference(
        order,
        kinds[order.component] ?? 'instance',
        now(),
        kmsKey,
        databasePrefix,
      );
      const { sha256: digest } = await putDocumentIfAbsent(vault, key, reference);
      const size = (await vault.stat(key))?.size ?? 0;
      const at = Instant.parse(now().toISOString());
      return Captured.parse({
        startedAt: at,
        endedAt: at,
        versions: { engine: reference.engineVersion },
        notes: {},
        artifacts: [
          {
            key,
            size,
            sha256: Sha256.parse(digest),
            content: SNAPSHOT_CONTENT,
            encodings: [],
            plain: { size, sha256: digest },
          },
        ],
      });
    },
  };
}
