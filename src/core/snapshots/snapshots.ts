import * as z from 'zod';
import { attemptFields, ComponentName, Instant } from '../names.ts';
import type { CaptureOrder } from '../ports.ts';
import type { StartReceipt } from '../sets/receipts.ts';

/** `Artifact.content` of a snapshot reference. The artifact is a small document, and the state is in RDS. */
export const SNAPSHOT_CONTENT = 'rds-snapshot';

/** Identifier of an RDS instance or cluster: lower case, at most 63 characters, single hyphens, none at the end. */
export const RdsIdentifier = z
  .string()
  .max(63)
  .regex(/^[a-z](?:-?[a-z0-9])*$/, { error: 'write its identifier, in lower case: letters, digits, single hyphens' });

/** A snapshot comes from an instance, or from a Multi-AZ or Aurora cluster. */
export const SnapshotKind = z.enum(['instance', 'cluster']);
export type SnapshotKind = z.infer<typeof SnapshotKind>;

/** A database that is captured with a snapshot, by its identifier. */
export const RdsAddress = z.union([
  z.strictObject({ instance: RdsIdentifier }),
  z.strictObject({ cluster: RdsIdentifier }),
]);
export type RdsAddress = z.infer<typeof RdsAddress>;

/** Converts an `RdsAddress` to an object with an explicit `kind` and `id`. */
export const toRdsRef = (rds: RdsAddress): RdsRef =>
  'cluster' in rds ? { kind: 'cluster', id: rds.cluster } : { kind: 'instance', id: rds.instance };

/** An instance or cluster as receipts name it, such as `rds:instance:ledger`. */
export const formatRdsAddress = ({ kind, id }: RdsRef): string => `rds:${kind}:${id}`;

/** Undefined for the address of a source that is not in RDS. */
export function parseRdsAddress(address: string): RdsRef | undefined {
  const [, kind, id] = /^rds:(instance|cluster):(.+)$/.exec(address) ?? [];
  return id === undefined ? undefined : { kind: SnapshotKind.parse(kind), id };
}

/** An instance or cluster, by its name. */
export interface RdsRef {
  readonly kind: SnapshotKind;
  readonly id: string;
}

/** Settings of the source that a restored copy must have too. */
export const SourceSettings = z.strictObject({
  /** Class of the instance, or of the cluster's writer. Absent for Aurora Serverless v1. */
  instanceClass: z.string().optional(),
  subnetGroup: z.string().optional(),
  parameterGroup: z.string().optional(),
  optionGroup: z.string().optional(),
  securityGroups: z.array(z.string()),
  port: z.int().optional(),
  multiAz: z.boolean(),
  iamAuthentication: z.boolean(),
  deletionProtection: z.boolean(),
  /** For a cluster that may have Aurora Serverless v2 instances: their range, in Aurora capacity units. */
  serverless: z
    .strictObject({ min: z.number().min(0), max: z.number().min(0), pauseAfterSeconds: z.int().optional() })
    .optional(),
  /** For an Aurora cluster: the parameter group of its writer. */
  writerParameterGroup: z.string().optional(),
  /** Such as `gp3`, `io2` or `aurora-iopt1`. */
  storageType: z.string().optional(),
  iops: z.int().optional(),
  /** MiB per second. */
  storageThroughput: z.int().optional(),
  /** The limit of an instance's storage autoscaling; absent if that is off. */
  maxStorageGibibytes: z.int().optional(),
  /** The source database's own tags. Absent in the first releases' references, as are storage and log exports. */
  tags: z.record(z.string(), z.string()).optional(),
  /** The logs that go to CloudWatch. */
  logExports: z.array(z.string()).optional(),
  /** Other settings of the source, for display. A restore applies only `NO_MINOR_UPGRADES` and `DUAL_STACK`. */
  notRestored: z.array(z.string()).optional(),
});
export type SourceSettings = z.infer<typeof SourceSettings>;

/**
 * The document that a set has for a snapshot: canonical JSON, stored as `<component>.snapshot.json` in the run's folder
 * when the snapshot is available. It is referenced and verified like any artifact.
 */
export const SnapshotReference = z.strictObject({
  format: z.literal('ledgerhold/rds-snapshot/1'),
  ...attemptFields,
  component: ComponentName,
  kind: SnapshotKind,
  /** Identifier and ARN of the snapshot. */
  id: z.string(),
  arn: z.string(),
  /** Identifier and ARN of the database that the snapshot was taken from. */
  source: z.string(),
  sourceArn: z.string(),
  engine: z.string(),
  engineVersion: z.string(),
  /** Creation time reported by RDS. The data is from some moment between the start and the end of the capture. */
  createdAt: Instant,
  allocatedGibibytes: z.int().min(0),
  /** ARN of the snapshot's KMS key; null if the snapshot is not encrypted. */
  kmsKey: z.string().nullable(),
  /** The tags with which the snapshot was created. */
  tags: z.record(z.string(), z.string()),
  settings: SourceSettings,
});
export type SnapshotReference = z.infer<typeof SnapshotReference>;

type Order = Pick<CaptureOrder, 'network' | 'node' | 'slot' | 'fence' | 'component'>;

export const TAG = {
  network: 'ledgerhold:network',
  node: 'ledgerhold:node',
  component: 'ledgerhold:component',
  slot: 'ledgerhold:slot',
  fence: 'ledgerhold:fence',
} as const;
/** Tag prefix, followed by a predecessor's name. The value is the digest of that predecessor's end receipt. */
export const AFTER_TAG = 'ledgerhold:after:';

/** Whether Ledgerhold set this tag. Others, such as an organisation's tag policies, may tag our snapshots too. */
export const isLedgerholdTag = (name: string): boolean => name.startsWith('ledgerhold:');

/** RDS allows 50 tags on a snapshot. One is left for the tag that protects a copy from retention. */
const MAX_TAGS = 49;
/** The characters that RDS accepts in tags. CloudFormation accepts more. */
const TAG_TEXT = /^[\p{L}\p{Z}\p{N}_.:/=+@-]*$/u;

/** Adds the tags that the stack's resources have, so that one filter finds both. The owner's come first, and keep their values. */
export const addStackTags = (owners: Readonly<Record<string, string>>, network = ''): Record<string, string> => ({
  ...owners,
  network: owners['network'] ?? network,
  'managed-by': owners['managed-by'] ?? 'ledgerhold',
});

/**
 * Adds the owner's tags, such as those for cost allocation, to ours. Leaves out any that RDS would refuse or has no room
 * for, because a tag must never cost a backup.
 */
export function addOwnerTags(
  ours: Readonly<Record<string, string>>,
  owners: Readonly<Record<string, string>>,
): Record<string, string> {
  const accepted = Object.entries(owners).filter(
    ([name, value]) => !isLedgerholdTag(name) && !/^(aws|rds):/i.test(name) && TAG_TEXT.test(name + value),
  );
  return { ...ours, ...Object.fromEntries(accepted.slice(0, Math.max(0, MAX_TAGS - Object.keys(ours).length))) };
}

/**
 * Tags for the call that creates a snapshot. Nobody can know the digests before the predecessors have ended, so the
 * snapshot itself proves its order. An existing snapshot is accepted only if it has exactly these tags.
 */
export function buildSnapshotTags(order: Order, predecessors: StartReceipt['predecessors']): Record<string, string> {
  return {
    [TAG.network]: order.network,
    [TAG.node]: order.node,
    [TAG.component]: order.component,
    [TAG.slot]: order.slot,
    [TAG.fence]: String(order.fence),
    ...Object.fromEntries(predecessors.map(({ component, end }) => [`${AFTER_TAG}${component}`, end])),
  };
}
