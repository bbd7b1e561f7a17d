import { toCanonicalBytes } from '#core/canonical.ts';
import {
  buildSnapshotCopyOrder,
  type CopyOrder,
  type FoundSnapshot,
  getCopyRequestTime,
  getTaggedArrival,
  SnapshotCopy,
  SnapshotNotCopied,
  type UncopiedSnapshot,
} from '#core/copies/copies.ts';
import { type CopyStages, splitCopyOrder } from '#core/copies/intermediate.ts';
import { formatSetId } from '#core/names.ts';
import { isSnapshotReferenceKey } from '#core/snapshots/janitor.ts';
import type { SnapshotReference } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import { getSnapshotCopyKey } from '../layout/layout.ts';
import { readSealedManifest, SETS } from '../logs/manifest-log.ts';
import { readTombstone } from '../logs/manifests.ts';
import { readSnapshotReference } from '../sets/snapshot-reference.ts';

/** A snapshot to copy, with what its set says about it. */
export interface PendingCopy {
  readonly missing: UncopiedSnapshot;
  /** Key of the document in the second vault that says where the copy is. */
  readonly key: string;
  readonly reference: SnapshotReference;
  readonly digest: SnapshotCopy['reference'];
  readonly order: CopyOrder;
  /** Used instead of `order` if the snapshot cannot be shared. */
  readonly stages: CopyStages;
}

/** Loads what is needed to copy a snapshot. Else resolves to the reason why no copy is to be made. */
export async function readPendingCopy(
  missing: UncopiedSnapshot,
  { vault, second }: { readonly vault: Vault; readonly second: Vault },
): Promise<PendingCopy | 'copied' | 'expired'> {
  const { node, seq, component } = missing;
  const manifest = (await readSealedManifest(vault, SETS, node, seq))?.value;
  const cited = manifest?.components.find((each) => each.component === component);
  const artifact = cited?.artifacts.find(isSnapshotReferenceKey);
  if (manifest === undefined || cited === undefined || artifact === undefined) {
    throw new SnapshotNotCopied(
      `backup ${formatSetId(node, seq)} has no snapshot of ${component}`,
      'Start the workflow of the second vault again: it finds missing copies by itself.',
    );
  }
  const key = getSnapshotCopyKey(manifest, component);
  if ((await second.stat(key)) !== undefined) return 'copied';
  if ((await readTombstone(vault, node, seq)) !== undefined) return 'expired';
  const reference = await readSnapshotReference(vault, artifact);
  const { sha256: digest } = artifact;
  const order = buildSnapshotCopyOrder(reference, digest, { set: formatSetId(node, seq), receipt: cited.end.sha256 });
  return { missing, key, reference, digest, order, stages: splitCopyOrder(order, reference.network, digest) };
}

/** Writes where the copy is. The bytes are the same each time, so a repeated call finds its own document. */
export async function writeSnapshotCopyRecord(
  { key, reference, digest, order }: PendingCopy,
  copy: FoundSnapshot,
  secondVault: Vault,
): Promise<void> {
  const { network, node, slot, fence, component, kind } = reference;
  const document = SnapshotCopy.parse({
    format: 'ledgerhold/rds-snapshot-copy/1',
    network,
    node,
    slot,
    fence,
    component,
    kind,
    reference: digest,
    id: order.id,
    arn: copy.arn,
    copyOf: order.source.arn,
    kmsKey: copy.kmsKey,
    tags: copy.tags,
    createdAt: (getTaggedArrival(copy) ?? copy.createdAt ?? getCopyRequestTime(copy))?.toISOString(),
  });
  await secondVault.putOnce(key, toCanonicalBytes(document));
}
