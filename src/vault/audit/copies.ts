/** Gathers the facts about the backups that have expired in the first vault, and lack files in the second. */

import { hasNumber, type Loss } from '#core/audit/audit.ts';
import { assessBackup } from '#core/decision/condition.ts';
import type { Backup } from '#core/decision/facts.ts';
import { findWantedCopies } from '#core/decision/losses.ts';
import {
  type CopyFacts,
  decidePresence,
  type FilesLeft,
  findFilesLeft,
  type PresenceFacts,
} from '#core/decision/presence.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import { getReadAt } from '#core/evidence/queries.ts';
import { type Evidence, NO_EVIDENCE } from '#core/evidence/record.ts';
import { Instant } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatRetention, parseRetention, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { ColdObject } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { listRecoveries } from '../history/backups.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import { describeBackup } from '../retention/describe.ts';
import { readDataTime } from '../retention/receipts.ts';
import { readRestoreLog } from '../sets/backup-guard.ts';
import { listArtifacts } from '../sets/files.ts';
import { readHoldStatements } from '../sets/hold-statements.ts';
import { openOwnRemovalLog, openRemovalLog } from '../sets/removals.ts';
import { listReleasedSlots, listUserHolds } from '../sets/user-holds.ts';
import type { ExpectedBackup, ExpectedNode } from './backups.ts';
import type { Deletions } from './deletions.ts';
import type { Listing } from './listing.ts';

export interface AuditedNode {
  readonly listing: Listing;
  readonly node: ExpectedNode;
  /** Of the whole vault, by key. */
  readonly faults: ReadonlyMap<string, Loss>;
  readonly deletions: Deletions;
  readonly evidence: Evidence | undefined;
}

export function findFilesInListing({ manifest, files }: ExpectedBackup, faults: AuditedNode['faults']): FilesLeft {
  const artifacts = manifest === undefined ? [] : listArtifacts(manifest);
  const chunks = files.flatMap(({ key, size = 0 }) => (isKeyOfKind(key, 'chunk') ? { key, size } : []));

  const listed = [...artifacts, ...chunks].filter(({ key }) => faults.get(key)?.code !== 'FILE_MISSING');
  const hasChanged = listed.some(({ key }) => faults.has(key));

  return findFilesLeft(artifacts, chunks, new Map(listed.map(({ key, size }) => [key, size])), hasChanged);
}

/** Each costly fact is read once, and only if the answer so far depends on it. */
export function createAuditedCopyReader(audited: AuditedNode) {
  const { listing, node, deletions } = audited;
  const { vault, firstVault, trust, retention } = listing;
  const removals = firstVault ? openRemovalLog(firstVault, node.name, { trust }) : openOwnRemovalLog(vault, node.name);

  // Giving a copy up records its removal too, and that record must not excuse a second loss.
  const isRemoved = async (seq: number): Promise<boolean> =>
    !node.watched.putBack.has(seq) && hasNumber((await removals.read()).removed, seq);
  const listWanted = memoizeFirstCall(async () => retention && readWantedCopies(audited, retention, isRemoved));

  return async (backup: ExpectedBackup, facts: PresenceFacts): Promise<CopyFacts> => {
    const { seq, manifest } = backup;
    const isUnexplained = (copy: CopyFacts): boolean => decidePresence({ ...facts, copy }).why === 'no-record';

    const observed = { hadArrived: hadArrived(audited, backup) };
    if (!isUnexplained(observed)) return observed;

    const recorded = { ...observed, isRemovalRecorded: await isRemoved(seq) };
    if (!isUnexplained(recorded)) return recorded;

    // Without a manifest, nothing shows that the policy could do without the backup.
    const wanted = await listWanted();
    if (wanted !== undefined) return { ...recorded, isWanted: manifest === undefined || wanted.has(seq) };

    const wasVaultEmptied = wasLostBefore(audited, seq) || (await deletions.wasEmptied());
    return { ...recorded, allowsLifecycleRule: true, wasVaultEmptied };
  };
}

export function hadArrived(
  { listing, node, faults, evidence = NO_EVIDENCE }: AuditedNode,
  { seq, files }: ExpectedBackup,
): boolean {
  const hasEarlierVersion = files.some(({ key }) => faults.get(key)?.changedAt !== undefined);

  // A read from before the last audit may have been of another second vault.
  const readAt = getReadAt(evidence, { seq }, 'second');
  const wasReadSince = readAt !== undefined && readAt >= new Date(listing.previous?.completedAt ?? 0);

  return hasNumber(node.before?.stored, seq) || hasEarlierVersion || wasReadSince;
}

const wasLostBefore = ({ listing, node }: AuditedNode, seq: number): boolean =>
  listing.previous?.losses.some(
    (loss) => loss.code === 'BACKUP_LOST' && loss.node === node.name && loss.seq === seq,
  ) === true;

type Retention = NonNullable<Listing['retention']>;

/** The copies that are gone without a record, although the policy wants them. */
async function readWantedCopies(
  audited: AuditedNode,
  retention: Retention,
  isRemoved: (seq: number) => Promise<boolean>,
): Promise<Set<number>> {
  const { listing, node, faults, deletions } = audited;
  const { vault, firstVault = vault, previous, clock } = listing;

  const gone = new Set<number>();
  const manifests: Manifest[] = [];
  for (const backup of node.backups) {
    const isWhole = findFilesInListing(backup, faults) === 'whole';
    if (!isWhole && (!hadArrived(audited, backup) || (await isRemoved(backup.seq)))) continue;

    if (!isWhole) gone.add(backup.seq);
    if (backup.manifest !== undefined) manifests.push(backup.manifest);
  }

  const followed = listing.getFollowedPolicy?.(node.name);
  const facts = {
    place: 'second-vault',
    backups: await describeCopies(audited, { ...retention, keep: followed ?? retention.keep }, manifests, gone),
    calendar: createCalendar(retention.timeZone),
    now: clock.now(),
    recoveries: listRecoveries(node.name, (await readRestoreLog(firstVault, node.name).catch(ignoreViolation)) ?? []),
  } as const;
  const findWantedBy = (policy: RetentionPolicy): Set<number> => findWantedCopies({ ...facts, policy }, gone);

  // Two disks in turn each lack some expired backups, so the first vault's policy counts only for an emptied folder.
  const isStillLost = [...gone].some((seq) => wasLostBefore(audited, seq));
  if (followed !== undefined && (isStillLost || (await deletions.wasEmptied()))) return findWantedBy(followed);

  const wanted = findWantedBy(retention.keep);
  if (previous?.policy === formatRetention(retention.keep) || (await deletions.wasEmptied())) return wanted;

  // The policy has changed since the last audit, and either one may have been in force when the copy went.
  const earlier = parseRetention(previous?.policy);
  const wantedEarlier = earlier === undefined ? new Set<number>() : findWantedBy(earlier);
  return new Set([...wanted].filter((seq) => wantedEarlier.has(seq) || wasLostBefore(audited, seq)));
}

async function describeCopies(
  { listing, node, evidence = NO_EVIDENCE }: AuditedNode,
  { keep, timeZone }: Retention,
  manifests: readonly Manifest[],
  gone: ReadonlySet<number>,
): Promise<Backup[]> {
  const { vault, firstVault = vault, trust, role, clock } = listing;
  const record = { role: 'second', evidence: role === 'own' ? NO_EVIDENCE : evidence, now: clock.now() } as const;

  const statements = (await readHoldStatements(firstVault, node.name, trust).catch(ignoreViolation)) ?? [];
  const holds = listUserHolds({ statements, plain: [] }, manifests, record.now);
  const released = listReleasedSlots(statements);

  return mapConcurrent(manifests, async (manifest): Promise<Backup> => {
    const { seq, slot, sealedAt } = manifest;
    const sizes = new Map(gone.has(seq) ? [] : listArtifacts(manifest).map(({ key, size }) => [key, size]));
    const answers = assessBackup(manifest, { ...record, sizes, archived: new Set(), outside: new Map() });

    return {
      ...describeBackup({ ...answers, manifest }, record),
      // The second account dates a backup by its slot.
      sealedAt: role === 'own' && Instant.safeParse(slot).success ? slot : sealedAt,
      dataTime: await readDataTime({ vault: firstVault, keep, calendar: createCalendar(timeZone) }, manifest).catch(
        ignoreError(ColdObject),
      ),
      holds: holds.filter((hold) => hold.seq === seq).map(({ text }) => text),
      isReleased: released.has(slot),
    };
  });
}
