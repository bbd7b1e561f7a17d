/**
 * RDS cannot share a snapshot that `aws/rds` encrypts. An intermediate copy in the first account has a key of our stack,
 * and is shared in its place (RDS and Aurora User Guides, "Sharing encrypted snapshots").
 */

import { buildIntermediateCopyId } from '../aws/deployed-names.ts';
import type { SnapshotRemoval } from '../snapshots/janitor.ts';
import type { SnapshotQuotas } from '../snapshots/quota.ts';
import { type RdsRef, TAG } from '../snapshots/snapshots.ts';
import { DAY_SECONDS } from '../time/schedule.ts';
import {
  type CopyOrder,
  type FoundSnapshot,
  getCopyRequestTime,
  getTaggedArrival,
  parseCopiedSetFromTags,
  UncopiedSnapshot,
} from './copies.ts';

/** A snapshot in the first account that has the name of an intermediate copy. */
export interface IntermediateCopy extends FoundSnapshot, RdsRef {}

/** How long an intermediate copy waits for its successor. Longer than the longest schedule. */
export const MAX_KEPT_SECONDS = 8 * DAY_SECONDS;

export const getCopyAgeSeconds = (copy: IntermediateCopy, now: Date): number =>
  (now.getTime() - (getCopyRequestTime(copy)?.getTime() ?? 0)) / 1000;

/**
 * Whether a copy may outlive its final copy. The next copy of an instance is incremental only while the previous one
 * exists (RDS User Guide, "Considerations for incremental snapshot copying"). Aurora's are always full. Copies without
 * the tag of their arrival are of an earlier release, and retention never deletes them.
 */
export const isKeepable = (copy: IntermediateCopy): boolean =>
  copy.kind === 'instance' && getTaggedArrival(copy) !== undefined;

/** Of the copies whose final copy is recorded, selects those that stay: the last of each instance. Oldest first. */
export function selectCopiesToKeep(finished: readonly IntermediateCopy[], now: Date): IntermediateCopy[] {
  const oldestFirst = finished
    .filter((copy) => getCopyAgeSeconds(copy, now) <= MAX_KEPT_SECONDS)
    .sort((a, b) => getCopyAgeSeconds(b, now) - getCopyAgeSeconds(a, now));
  const lastBySource = new Map(oldestFirst.map((copy) => [copy.source, copy]));

  return oldestFirst.filter((copy) => lastBySource.get(copy.source) === copy);
}

/** Whether the copy workflow would have deleted a copy a day ago, if it still made intermediate copies. */
export const isAbandoned = (copy: IntermediateCopy, now: Date): boolean =>
  getCopyAgeSeconds(copy, now) > MAX_KEPT_SECONDS + DAY_SECONDS;

/** Calls in the first account. They reject like those of `SnapshotCopier`, or with `KmsUnavailable`. */
export interface IntermediateCopier {
  /** Whether AWS manages this key, so that its snapshots cannot be shared. */
  isNeededFor(kmsKey: string): Promise<boolean>;
  list(): Promise<IntermediateCopy[]>;
  /** Resolves to false if RDS cannot copy now. */
  begin(order: CopyOrder, now: Date, originalTags: CopyOrder['tags']): Promise<boolean>;
  /** Resolves to false if RDS cannot delete it now. */
  remove(copy: RdsRef): Promise<boolean>;
  quotas(): Promise<SnapshotQuotas>;
}

/** What retention may do with intermediate copies. Rejects with `SnapshotsUnavailable`. */
export interface IntermediateJanitor {
  list(): Promise<readonly IntermediateCopy[]>;
  remove(copy: RdsRef): Promise<SnapshotRemoval>;
}

/** The two copies that replace a direct one. */
export interface CopyStages {
  readonly intermediate: CopyOrder;
  /** Has the name and tags of a direct copy, so the second account treats both alike. */
  readonly final: CopyOrder;
}

/** The name of the final copy, which cannot be derived once the backup has expired. */
const FINAL_COPY_TAG = 'ledgerhold:final-copy';

export function splitCopyOrder(order: CopyOrder, network: string, referenceDigest: string): CopyStages {
  const id = buildIntermediateCopyId(network, referenceDigest);
  const arn = order.source.arn.replace(/[^:]+$/, id);

  return {
    intermediate: { ...order, id, tags: { ...order.tags, [FINAL_COPY_TAG]: order.id } },
    final: { ...order, source: { ...order.source, id, arn } },
  };
}

/** What an intermediate copy was made for. */
export interface CopyPurpose {
  readonly snapshot: UncopiedSnapshot;
  readonly finalId: string;
}

/** Undefined if the snapshot lacks our tags. Such a snapshot is never deleted. */
export function parseCopyPurpose({ tags }: IntermediateCopy): CopyPurpose | undefined {
  const snapshot = UncopiedSnapshot.safeParse({ ...parseCopiedSetFromTags(tags), component: tags[TAG.component] });
  const finalId = tags[FINAL_COPY_TAG];

  return snapshot.success && finalId !== undefined ? { snapshot: snapshot.data, finalId } : undefined;
}
