import { buildSnapshotCopyId } from '#core/aws/deployed-names.ts';
import { getTaggedArrival, SnapshotCopy } from '#core/copies/copies.ts';
import type { StoredCopy } from '#core/copies/copy-retention.ts';
import { ignoreError } from '#core/errors.ts';
import { SnapshotReference } from '#core/snapshots/snapshots.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { getAttemptPrefix, getSnapshotCopyKey } from '#vault/layout/layout.ts';
import { NotADocument, readDocument, UnknownFormat } from '#vault/logs/documents.ts';

/**
 * Whether a copy has certainly arrived after `time`. The first account can tag every copy, and so could make an old one
 * look new. Where RDS's time does not prove the tag, the copy's record must: it is written once, and S3 dates it.
 */
export async function hasArrivedAfter(vault: Vault, copy: StoredCopy, time: Date): Promise<boolean> {
  if (copy.createdAt > time) return true;
  if (copy.copiedAt <= time) return false;

  const arrival = await readRecordedArrival(vault, copy).catch(ignoreError(NotADocument, UnknownFormat, ColdObject));
  return arrival !== undefined && arrival > time;
}

/** Undefined if the copy has no record, or had no tag when that was written. */
async function readRecordedArrival(vault: Vault, copy: StoredCopy): Promise<Date | undefined> {
  const key = await findRecordKey(vault, copy);
  if (key === undefined) return undefined;

  const record = (await readDocument(vault, key, SnapshotCopy))?.value;
  const tagged = record && getTaggedArrival(record);
  const writtenAt = (await vault.stat(key))?.modifiedAt;
  if (tagged === undefined || writtenAt === undefined) return undefined;

  return tagged < writtenAt ? tagged : writtenAt;
}

/** Tags could lead to a forged record. But a copy is named after the digest of its reference, which gives the true key. */
async function findRecordKey(vault: Vault, { id, capture }: StoredCopy): Promise<string | undefined> {
  if (capture === undefined) return undefined;

  const { network, node, slot, fence, component } = capture;
  const key = `${getAttemptPrefix(node, slot, fence)}${component}.snapshot.json`;
  const reference = await readDocument(vault, key, SnapshotReference);
  if (reference === undefined || buildSnapshotCopyId(network, reference.sha256) !== id) return undefined;

  return getSnapshotCopyKey(reference.value, reference.value.component);
}
