/** Maps the decision's answers about the faults of a listing to the audit's losses. */

import { hasNumber, type Loss } from '#core/audit/audit.ts';
import { decidePresence, type Presence, type PresenceFacts } from '#core/decision/presence.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { getManifestLog } from '../logs/manifest-log.ts';
import { type BackupRow, takeInventory } from '../sets/inventory.ts';
import { hasDataOutside } from '../sets/presence.ts';
import type { ExpectedBackup, ExpectedNode } from './backups.ts';
import { type AuditedNode, createAuditedCopyReader, findFilesInListing, hadArrived } from './copies.ts';
import { openDeletions } from './deletions.ts';
import { keepEarliest, type Listing } from './listing.ts';

export interface JudgedNode {
  readonly node: ExpectedNode;
  readonly losses: readonly Loss[];
  /** The numbers of the backups without a fault. */
  readonly whole: readonly number[];
  /** Every manifest that the last audit saw in this second vault was deleted, even if it is back. */
  readonly hasLostAllManifests: boolean;
}

/** The inventory is taken after the listing, so it knows what has expired meanwhile. */
export async function judgeNode(
  listing: Listing,
  node: ExpectedNode,
  faults: ReadonlyMap<string, Loss>,
): Promise<JudgedNode> {
  const { vault, firstVault, trust, clock, role } = listing;
  const listFaults = ({ files }: ExpectedBackup): Loss[] => files.flatMap(({ key }) => faults.get(key) ?? []);
  const { whole = [], faulty = [] } = Object.groupBy(node.backups, (backup) =>
    listFaults(backup).length === 0 ? 'whole' : 'faulty',
  );

  // A first audit pages only for kept backups.
  const suspects = faulty.filter(({ seq }) => node.before !== undefined || !node.expired.has(seq));
  const scope = suspects.flatMap(({ seq, manifest }) => (manifest === undefined ? [] : seq));
  const request = { vault, firstVault, node: node.name, trust, now: clock.now(), scope };
  const inventory = scope.length === 0 ? undefined : await takeInventory(request);
  const rows = new Map(inventory?.rows.map((row) => [row.seq, row]));

  const deletions = openDeletions(listing, node, faults);
  const audited: AuditedNode = { listing, node, faults, deletions, evidence: inventory?.evidence };
  const readCopy = createAuditedCopyReader(audited);

  const losses: Loss[] = [];
  for (const backup of suspects) {
    const row = rows.get(backup.seq);
    const ignoresAcceptance = role === 'own' || node.watched.putBack.has(backup.seq);
    const open = listFaults(backup).filter(({ key }) => ignoresAcceptance || !isAccepted(row, key));
    if (open.length === 0 || isKnownAbsence(audited, backup.seq)) continue;

    const facts = describePresence(audited, backup, row);
    const presence = decidePresence(role === 'first' ? facts : { ...facts, copy: await readCopy(backup, facts) });
    losses.push(...toLosses(audited, backup, presence, open));
  }

  return {
    node,
    losses,
    whole: whole.map(({ seq }) => seq),
    hasLostAllManifests: await deletions.hasLostAllManifests(),
  };
}

/** An expired backup that is watched only in case it comes back. The last audit did not expect it either. */
function isKnownAbsence({ node }: AuditedNode, seq: number): boolean {
  const { before, expired } = node;
  return expired.has(seq) && seq <= (before?.head ?? 0) && !hasNumber(before?.stored, seq);
}

/** Retention may remove a backup from the first vault just before a hold, so there the hold must be older than the last audit. */
function isHeldHere(audited: AuditedNode, backup: ExpectedBackup): boolean {
  const { listing, node } = audited;
  const sinceMs = node.watched.heldSince.get(backup.seq);
  if (sinceMs === undefined) return false;
  if (listing.role !== 'first') return hadArrived(audited, backup);

  return hasNumber(node.before?.stored, backup.seq) && sinceMs < Date.parse(listing.previous?.completedAt ?? '');
}

/** `prune --damaged` may have given a file up. The second account does not take the first one's word for that. */
const isAccepted = (row: BackupRow | undefined, key: string): boolean =>
  row?.defects.some((defect) => defect.about === key && defect.isAccepted) === true;

function describePresence(audited: AuditedNode, backup: ExpectedBackup, row: BackupRow | undefined): PresenceFacts {
  const { listing, node, faults } = audited;
  const { seq, manifest } = backup;

  // The listing knows of overwritten versions, and the row of deletions since the listing.
  const files = row === undefined || row.files === 'whole' ? findFilesInListing(backup, faults) : row.files;
  const hasTombstone = row?.stored.tombstone !== undefined || node.expired.has(seq);
  if (!hasTombstone) return { tombstone: 'none', files };

  // A node that another machine backs up has tombstones of that machine's key.
  const isOwnBackup = row !== undefined && listing.trust.has(row.manifest.signer);
  const objections = row?.findings.filter((finding) => finding.level !== 'note' && !isColdFinding(finding)) ?? [];
  const isForged = isOwnBackup && objections.some(({ about }) => isKeyOfKind(about, 'tombstone'));

  return {
    tombstone: isForged ? 'forged' : 'expired',
    files,
    isHeldHere: isHeldHere(audited, backup),
    sharesDataWithFirst: manifest !== undefined && hasDataOutside(manifest),
  };
}

function toLosses(
  { listing, node }: AuditedNode,
  backup: ExpectedBackup,
  presence: Presence,
  faults: readonly Loss[],
): Loss[] {
  if (presence.answer !== 'yes') return [];

  const { seq, manifest } = backup;
  const about = { node: node.name, seq };
  const hasManifest = manifest !== undefined && !faults.some(({ key }) => isKeyOfKind(key, 'manifest'));
  if (presence.why === 'kept' && hasManifest)
    return faults.map((fault) => ({ ...fault, ...about, component: findComponent(manifest, fault.key) }));

  // `catch-up` may leave a log shorter than it was.
  const manifestKey = getManifestLog(node).getKey(node.name, seq);
  if (seq > node.head && listing.isExplained({ code: 'BACKUP_LOST', key: manifestKey })) return [];

  const { key = '', changedAt } = keepEarliest(faults)[0] ?? {};
  return [{ code: 'BACKUP_LOST', key: node.kind === 'chain' ? key : manifestKey, ...about, changedAt }];
}

const findComponent = ({ components }: Manifest, key: string): string | undefined =>
  components.find(({ start, end, artifacts }) => [start, end, ...artifacts].some((each) => each.key === key))
    ?.component;
