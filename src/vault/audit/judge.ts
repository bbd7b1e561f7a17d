/** Which of the faults that a listing has found are losses. */

import { hasNumber, type Loss } from '../../core/audit.ts';
import { getReadAt } from '../../core/evidence/queries.ts';
import { listData } from '../../core/kinds/kinds.ts';
import { Instant } from '../../core/names.ts';
import { isExtraBackup } from '../../core/sets/extra-backup.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { applyPolicy, formatRetention, keepsAll } from '../../core/sets/retention-policy.ts';
import { createCalendar } from '../../core/time/calendar.ts';
import { getManifestLog } from '../chain/history.ts';
import { type BackupRow, type Inventory, takeInventory } from '../sets/inventory.ts';
import type { Trust } from '../trust.ts';
import type { ExpectedBackup, ExpectedNode } from './backups.ts';
import { keepEarliest, type Listing } from './listing.ts';
import type { AuditRequest } from './request.ts';

export interface JudgedNode {
  readonly node: ExpectedNode;
  readonly losses: readonly Loss[];
  /** The numbers of the backups without a fault. */
  readonly whole: readonly number[];
}

/** The inventory is taken after the listing, so it knows what has expired meanwhile. */
export async function judgeNode(
  listing: Listing,
  node: ExpectedNode,
  all: ReadonlyMap<string, Loss>,
): Promise<JudgedNode> {
  const { vault, firstVault, trust, clock, previous } = listing;
  const { getKey, getPrefix } = getManifestLog(node);
  const before = previous?.nodes[getPrefix(node.name)];
  const listFaults = ({ files }: ExpectedBackup) => files.flatMap(({ key }) => all.get(key) ?? []);
  const whole = new Set(node.backups.filter((backup) => listFaults(backup).length === 0));
  const suspects = node.backups.filter(
    (each) => !whole.has(each) && (before !== undefined || !node.expired.has(each.seq)),
  );
  const scope = suspects.flatMap(({ seq, manifest }) => (manifest === undefined ? [] : seq));
  const request = { vault, firstVault, node: node.name, trust, now: clock.now(), scope };
  const inventory = scope.length === 0 ? undefined : await takeInventory(request);
  const rows = new Map(inventory?.rows.map((row) => [row.seq, row]));
  const isCopyWanted = createCopyRule(listing, node, whole, inventory);
  const losses = suspects.flatMap((backup): Loss[] => {
    const { seq, manifest } = backup;
    const about = { node: node.name, seq };
    const row = rows.get(seq);
    const faults = omitGivenUp(listFaults(backup), row, listing);
    if (faults.length === 0) return [];
    const isKept = row?.stored.tombstone === undefined && !node.expired.has(seq);
    if (isKept && row !== undefined && !faults.some(({ key }) => key.includes('/manifests/')))
      return faults.map((fault) => ({ ...fault, ...about, component: findComponent(manifest, fault.key) }));
    const { key = '', changedAt } = keepEarliest(faults)[0] ?? {};
    // An older read may have been of another second vault.
    const isReadSince = isReadInSecond(inventory, seq, previous?.completedAt);
    const wasStored = hasNumber(before?.stored, seq) || changedAt !== undefined || isReadSince;
    const isLost = isKept || outlivesTombstone(row, trust) || (wasStored && isCopyWanted(backup, faults));
    const manifestKey = getKey(node.name, seq);
    // `catch-up` may leave a log shorter than it was.
    if (!isLost || (seq > node.head && listing.isExplained({ code: 'BACKUP_LOST', key: manifestKey }))) return [];
    return [{ code: 'BACKUP_LOST', key: node.kind === 'chain' ? key : manifestKey, ...about, changedAt }];
  });
  return { node, losses, whole: Array.from(whole, ({ seq }) => seq) };
}

/** `prune --damaged` may have given a file up. The second account does not take the first one's word for that. */
function omitGivenUp(faults: readonly Loss[], row: BackupRow | undefined, { role }: AuditRequest): readonly Loss[] {
  if (row === undefined || role === 'own') return faults;
  return faults.filter(({ key }) => !row.defects.some(({ about, isAccepted }) => about === key && isAccepted));
}

/** A tombstone that no trusted key has signed excuses nothing, unless the backup is of a machine with another key. */
const outlivesTombstone = (row: BackupRow | undefined, trust: Trust): boolean =>
  row !== undefined &&
  trust.has(row.manifest.signer) &&
  (row.shouldExist || row.findings.some(({ level, about }) => level !== 'note' && about.includes('/tombstones/')));

/** Retention ends the evidence of a read before it deletes a copy. */
function isReadInSecond(inventory: Inventory | undefined, seq: number, since?: string): boolean {
  const readAt = inventory && getReadAt(inventory.evidence, { seq }, 'second');
  return readAt !== undefined && readAt >= new Date(since ?? 0);
}

const findComponent = (manifest: Manifest | undefined, key: string): string | undefined =>
  manifest?.components.find(({ start, end, artifacts }) => [start, end, ...artifacts].some((each) => each.key === key))
    ?.component;

/** Creates the rule for whether a second vault should still have a backup that it had, and that has expired in the first. */
function createCopyRule(
  { role, retention, previous }: AuditRequest,
  node: ExpectedNode,
  whole: ReadonlySet<ExpectedBackup>,
  inventory: Inventory | undefined,
): (backup: ExpectedBackup, faults: readonly Loss[]) => boolean {
  const newestFirst = node.backups.filter(({ manifest }) => manifest !== undefined).toReversed();
  const subject = {
    // The second account dates a backup by its slot.
    getTime: ({ manifest }: ExpectedBackup) =>
      String(role === 'own' && Instant.safeParse(manifest?.slot).success ? manifest?.slot : manifest?.sealedAt),
    pickLast: (all: readonly ExpectedBackup[], count: number) => all.slice(0, count),
    // Retention may prefer any backup of a period.
    pickOfPeriod: (all: readonly ExpectedBackup[]) => (all.some((each) => whole.has(each)) ? [] : all.slice(0, 1)),
  };
  const byPolicy = retention && applyPolicy(newestFirst, retention.keep, createCalendar(retention.timeZone), subject);
  const kept = new Set(Array.from(byPolicy ?? [], ([backup]) => backup));
  return (backup, faults) => {
    const { seq, manifest } = backup;
    // Data outside the vault is deleted with the original.
    if (role === 'first' || (manifest && listData(manifest).some(({ kind }) => kind.outside))) return false;
    const wasLost = previous?.losses.some((loss) => loss.node === node.name && loss.seq === seq) === true;
    if (retention !== undefined) {
      // The earlier policy may have deleted it.
      if (formatRetention(retention.keep) !== previous?.policy && !wasLost && !node.wasEmptied) return false;
      const isKeptForHistory = retention.keep.history !== undefined && isReadInSecond(inventory, seq);
      // An extra backup takes the place of no other, so the counts do not keep it.
      const isCounted = manifest !== undefined && !isExtraBackup(manifest);
      return keepsAll(retention.keep) || (kept.has(backup) && isCounted) || isKeptForHistory;
    }
    // A lifecycle rule removes a backup whole, and leaves the newest ones.
    const artifacts = manifest?.components.flatMap((each) => each.artifacts) ?? [];
    const isPartlyLeft = artifacts.some(({ key }) => !faults.some((fault) => fault.key === key));
    return node.wasEmptied || isPartlyLeft || wasLost;
  };
}
