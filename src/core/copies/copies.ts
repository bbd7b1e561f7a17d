import * as z from 'zod';
import { buildSnapshotCopyId, type CaptureAttempt } from '../aws/deployed-names.ts';
import { defineError } from '../errors.ts';
import { attemptFields, ComponentName, Instant, NodeName, Seq, Sha256 } from '../names.ts';
import { formatQuotaRequest, getQuotaWithRoom, type SnapshotQuota, type SnapshotQuotas } from '../snapshots/quota.ts';
import { FAILED_STATUSES, MAX_STALL_SECONDS } from '../snapshots/rds.ts';
import {
  addOwnerTags,
  TAG as CAPTURE_TAG,
  isLedgerholdTag,
  SnapshotKind,
  type SnapshotReference,
} from '../snapshots/snapshots.ts';
import { formatCount } from '../text/format-count.ts';

/** A snapshot of a set in the first vault that has no copy in the second one. */
export const UncopiedSnapshot = z.strictObject({ node: NodeName, seq: Seq, component: ComponentName });
export type UncopiedSnapshot = z.infer<typeof UncopiedSnapshot>;

/**
 * Records where the copy of a set's snapshot is. Written only to the second vault, next to the set's artifacts, when
 * the copy is complete. No receipt references it, and only RDS can confirm that the copy still exists.
 */
export const SnapshotCopy = z.strictObject({
  format: z.literal('ledgerhold/rds-snapshot-copy/1'),
  ...attemptFields,
  component: ComponentName,
  /** Digest of the snapshot reference (`ledgerhold/rds-snapshot/1`) that the set cites. */
  reference: Sha256,
  kind: SnapshotKind,
  id: z.string(),
  arn: z.string(),
  /** ARN of the original snapshot. */
  copyOf: z.string(),
  /** When the copy arrived. Up to 0.10.0 this was RDS's time, which for a cluster is that of the original. */
  createdAt: Instant,
  kmsKey: z.string(),
  /** The tags from the call that created the copy. */
  tags: z.record(z.string(), z.string()),
});
export type SnapshotCopy = z.infer<typeof SnapshotCopy>;

/** Describes one snapshot to copy to the second account. It is deterministic, so a retry asks for the same copy. */
export interface CopyOrder {
  readonly kind: SnapshotKind;
  readonly id: string;
  /** Name and ARN of the original, and the database that it was taken from. */
  readonly source: { readonly id: string; readonly arn: string; readonly takenOf: string };
  /** Our tags for the copy. */
  readonly tags: Readonly<Record<string, string>>;
}

const TAG = { set: 'ledgerhold:set', receipt: 'ledgerhold:receipt', copyOf: 'ledgerhold:copy-of' } as const;
/** When the copy was requested, by the clock of the requesting machine. A second attempt may have another time. */
const REQUESTED_AT_TAG = 'ledgerhold:asked-at';
/**
 * The same time, as the copy's arrival. RDS does not report one: the copy of a cluster's snapshot has the time of its
 * original. The tag has its own name, because retention must not treat the copies of earlier releases differently.
 */
const ARRIVAL_TAG = 'ledgerhold:copied-at';

/** Builds the tags for the copy request: the order's tags, the time, and the owner's tags of the original. */
export function buildCopyTags({ tags }: CopyOrder, now: Date, originalTags: CopyOrder['tags']) {
  const time = now.toISOString();
  return addOwnerTags({ ...tags, [REQUESTED_AT_TAG]: time, [ARRIVAL_TAG]: time }, originalTags);
}

/** The set that a copy belongs to. Undefined if its tags name none. */
export function parseCopiedSetFromTags(tags: CopyOrder['tags']): { node: string; seq: number } | undefined {
  const [, node, seq] = /^(.+)\/(\d+)$/.exec(tags[TAG.set] ?? '') ?? [];
  return node === undefined ? undefined : { node, seq: Number(seq) };
}

const TaggedCapture = z.object({ ...attemptFields, component: ComponentName });

/** The capture that took a snapshot, or the original of a copy. Undefined if the tags name none. */
export function parseCaptureFromTags(tags: CopyOrder['tags']): CaptureAttempt | undefined {
  const fields = Object.fromEntries(Object.entries(CAPTURE_TAG).map(([field, name]) => [field, tags[name]]));
  return TaggedCapture.safeParse({ ...fields, fence: Number(fields['fence']) }).data;
}

/** Why RDS cannot copy the snapshots of a database, and what to do. Undefined if it can. */
export function explainWhyNotCopyable(database: { kind: SnapshotKind; source: string; engine: string }) {
  if (database.kind === 'instance' || database.engine.startsWith('aurora')) return undefined;
  return {
    message: `${database.source} is a Multi-AZ DB cluster, and RDS cannot copy its snapshots to the second vault`,
    remedy:
      'Dump it instead (`postgres` with `fargate`). Or move its data to a Multi-AZ instance or to Aurora, which replaces the database.',
  };
}

/** When the copy was requested. Undefined if it has no such tag. */
export const getCopyRequestTime = ({ tags }: Pick<FoundSnapshot, 'tags'>): Date | undefined =>
  parseTimeTag(tags[REQUESTED_AT_TAG]);

/** When the copy arrived, by its tag. Undefined for a copy of 0.10.0 or earlier. */
export const getTaggedArrival = ({ tags }: Pick<FoundSnapshot, 'tags'>): Date | undefined =>
  parseTimeTag(tags[ARRIVAL_TAG]);

function parseTimeTag(value: string | undefined): Date | undefined {
  const at = Instant.safeParse(value);
  return at.success ? new Date(at.data) : undefined;
}

/**
 * Builds the deterministic request for copying a snapshot. The copy keeps the original's tags, which prove the capture
 * order and which a restore checks, and gets tags that name its set and receipt.
 */
export function buildSnapshotCopyOrder(
  reference: SnapshotReference,
  referenceDigest: Sha256,
  origin: { readonly set: string; readonly receipt: Sha256 },
): CopyOrder {
  const { kind, id, arn, source: takenOf, tags, network } = reference;
  return {
    kind,
    id: buildSnapshotCopyId(network, referenceDigest),
    source: { id, arn, takenOf },
    tags: { ...tags, [TAG.set]: origin.set, [TAG.receipt]: origin.receipt, [TAG.copyOf]: arn },
  };
}

/** A summary of the network's manual RDS snapshots in one Region. */
export interface SnapshotInventory {
  /** The ids (from `buildSnapshotId`) of the snapshots that are complete. */
  readonly available: ReadonlySet<string>;
  /** The names of the complete copies that a second vault has made here. */
  readonly copies?: ReadonlySet<string>;
  /** The ARNs of the KMS keys that encrypt the snapshots. */
  readonly keys: ReadonlySet<string>;
}

/** A snapshot as RDS describes it. */
export interface FoundSnapshot {
  readonly arn: string;
  readonly status: string;
  /** Name of the instance or cluster that it was taken from. */
  readonly source: string;
  /** ARN of a copy's source snapshot. For an instance, RDS promises it only across accounts or Regions. */
  readonly copyOf: string | undefined;
  /** An instance's unfinished snapshot has none. The copy of a cluster's snapshot has that of its original. */
  readonly createdAt: Date | undefined;
  readonly kmsKey: string | undefined;
  readonly percent: number;
  readonly tags: Readonly<Record<string, string>>;
}

/**
 * Calls to RDS in both accounts. Reject with `RdsUnavailable`, `SnapshotsUnavailable`, `SecondAccountRefused`, or with
 * `SnapshotNotCopied` if trying again does not help. Every call may be repeated.
 */
export interface SnapshotCopier {
  /** The original in the first account. Undefined if there is none. */
  source(order: CopyOrder): Promise<FoundSnapshot | undefined>;
  /** The copy in the second account. Undefined if there is none. */
  copy(order: Pick<CopyOrder, 'kind' | 'id'>): Promise<FoundSnapshot | undefined>;
  /** Shares the original with the second account only. Resolves to false if RDS cannot change it now. */
  share(order: CopyOrder): Promise<boolean>;
  /** Ends the sharing. Does nothing if the original is gone. */
  unshare(order: CopyOrder): Promise<boolean>;
  /** Starts the copy. Resolves to false if RDS cannot copy now. If the name is taken, `copy` returns that snapshot. */
  begin(order: CopyOrder, now: Date, originalTags: CopyOrder['tags']): Promise<boolean>;
  /** Quotas for manual snapshots in the second account. */
  quotas(): Promise<SnapshotQuotas>;
  /** An instance's backup window, as `hh:mm-hh:mm` in UTC. Undefined if it is gone, or has no automated backups. */
  backupWindow?(instance: string): Promise<string | undefined>;
}

/** A snapshot was not copied to the second account, and waiting does not help. */
export const SnapshotNotCopied = defineError('SnapshotNotCopied', 'external');
export type SnapshotNotCopied = InstanceType<typeof SnapshotNotCopied>;

/** The second account does not allow this one to copy snapshots to it. */
export const SecondAccountRefused = defineError('SecondAccountRefused', 'usage');

/** RDS reports `pending` before some cross-Region copies begin (hashicorp/terraform-provider-aws, issue 29399). */
export const isCopyInProgress = (status: string): boolean => ['pending', 'creating', 'copying'].includes(status);

/** True if the snapshot is complete, false while it is being made. Throws `SnapshotNotCopied` otherwise. */
export function isSnapshotCompleteOrThrow(snapshotLabel: string, status: string): boolean {
  if (status === 'available') return true;
  if (isCopyInProgress(status)) return false;
  throw FAILED_STATUSES.includes(status)
    ? new SnapshotNotCopied(
        `${snapshotLabel} is ${status}`,
        'Check it in RDS. If you delete a failed copy, it is made again within an hour.',
      )
    : new SnapshotNotCopied(
        `${snapshotLabel} has the status "${status}", which this version does not know`,
        'Check it in RDS. If the status is a healthy one, report this.',
      );
}

/** Throws `SnapshotNotCopied` unless the copy is of this snapshot, by its tags and the data from RDS. */
export function assertCopyMatchesOrder({ id, source, tags }: CopyOrder, found: FoundSnapshot): void {
  const other = listDifferingTags(tags, found.tags);
  if (getCopyRequestTime(found) === undefined) other.push(REQUESTED_AT_TAG);
  if (found.source !== source.takenOf) other.push(`taken of ${found.source}`);
  if (found.copyOf !== undefined && found.copyOf !== source.arn) other.push(`a copy of ${found.copyOf}`);
  if (other.length === 0) return;
  throw new SnapshotNotCopied(
    `account ${found.arn.split(':')[4]} has another snapshot with the name ${id} (${other.join(', ')})`,
    'Find out who makes snapshots with our names there. Delete it or rename it.',
  );
}

/** Throws `SnapshotNotCopied` unless the snapshot is the one that the set refers to. */
export function assertSourceMatchesReference(
  { source }: CopyOrder,
  reference: SnapshotReference,
  found: FoundSnapshot,
): void {
  const other = listDifferingTags(reference.tags, found.tags);
  if (found.arn !== source.arn) other.push(found.arn);
  if (other.length === 0) return;
  throw new SnapshotNotCopied(
    `snapshot ${source.id} is not the one that the backup names (${other.join(', ')})`,
    'Find out in CloudTrail who changes our snapshots.',
  );
}

function listDifferingTags(tags: CopyOrder['tags'], found: CopyOrder['tags']): string[] {
  const names = new Set([...Object.keys(tags), ...Object.keys(found).filter(isLedgerholdTag)]);
  names.delete(REQUESTED_AT_TAG);
  names.delete(ARRIVAL_TAG);
  return [...names].filter((name) => found[name] !== tags[name]);
}

/** Throws `SnapshotNotCopied` if a copy has made no progress for too long. */
export function assertCopyProgresses(id: string, stalledSeconds: number): void {
  if (stalledSeconds <= MAX_STALL_SECONDS) return;
  throw new SnapshotNotCopied(
    `copy ${id} has made no progress for ${formatCount(Math.floor(stalledSeconds / 60), 'minute')}`,
    'Check it in RDS. If it is stuck, delete it: it is made again within an hour.',
  );
}

/** Throws `SnapshotNotCopied` unless the second account's quota fits the copies already started, plus one more. */
export function assertCopyQuotaAvailable(kind: SnapshotKind, startedCopyCount: number, quotas: SnapshotQuotas): void {
  const { used, max } = quotas[kind];
  if (used + startedCopyCount < max) return;
  throw new SnapshotNotCopied(
    `the second account may have ${max} manual snapshots of ${kind}s in that Region, and already has ${used + startedCopyCount}`,
    'Write `secondVault.retention`, deploy the second vault’s stack, and delete earlier copies by hand. Or ask for more in Service Quotas of that account.',
  );
}

/** For a copy that would take the quota that the next backups need. `arn`: any snapshot in their Region. */
export function createNoRoomError(
  { kind, arn }: { readonly kind: SnapshotKind; readonly arn: string },
  { used, max }: SnapshotQuota,
  reserved: number,
): SnapshotNotCopied {
  const request = formatQuotaRequest(kind, getQuotaWithRoom(used + reserved + 1), arn.split(':')[3]);
  return new SnapshotNotCopied(
    `the first account has no room for a copy: it uses ${used} of ${max} manual snapshots of ${kind}s, and the next backups need ${reserved}`,
    `Keep fewer backups, or raise the quota: \`${request}\`.`,
  );
}

/** The copies that an account may have in progress to one Region: RDS and Aurora User Guides, on copying snapshots. */
export const MAX_CONCURRENT_COPIES: Readonly<Record<SnapshotKind, number>> = { instance: 20, cluster: 5 };

/** The snapshots that one run of the workflow works on. Their names use 20 of the 256 KiB of Step Functions state. */
export const MAX_SNAPSHOTS_PER_RUN = 200;

/** How long a backup may lack a copy of its files. They are copied every hour, and a run may last until the next. */
export const FILE_COPY_LAG_SECONDS = 2 * 3600;

/** How long a backup may lack a copy of its snapshots, even while RDS makes progress. */
export const MAX_COPY_LAG_SECONDS = 16 * 3600;

export const createCopyOverdueError = (node: string, since: string): SnapshotNotCopied =>
  new SnapshotNotCopied(
    `the second vault has no complete copy of any backup of ${node} since ${since}`,
    `Check how long copies take in RDS, which copies ${MAX_CONCURRENT_COPIES.instance} instances and ${MAX_CONCURRENT_COPIES.cluster} clusters at a time. If backups expire before they are copied, raise \`retention.keepLast\` or \`every\`.`,
  );
