import { defineError } from './errors.ts';
import {
  findKeyTest,
  findRestoreTest,
  getDataReadAt,
  getReadAt,
  getRepositoryReadAt,
  listFailuresOnBase,
} from './evidence/queries.ts';
import { type Evidence, NO_EVIDENCE, type VaultRole } from './evidence/record.ts';
import type { BackupKind } from './kinds/kind.ts';
import { type BackupData, isInRepository } from './kinds/kinds.ts';
import { listRecordedFaults } from './restore/faults.ts';
import type { KeepReason } from './retention/keep-reasons.ts';

/** The vault belongs to another network. */
export const ForeignVault = defineError('ForeignVault', 'usage');

/** A vault, or an account with copies of snapshots. */
export interface BackupStore {
  readonly name: string;
  /** The network that it belongs to. Undefined while it is empty. */
  readonly network: string | undefined;
  /** Default: `first`. */
  readonly role?: VaultRole;
}

export interface StoredBackup {
  readonly seq: number;
  /** Whether nothing of it is known to be missing or changed in this store. */
  readonly isWhole: boolean;
  /** Whether its order is verified, and its data is known to exist. Default: true. */
  readonly isVerified?: boolean;
  /** As `explainDiscarded` returns it. */
  readonly discarded?: string | undefined;
  /** Whether it is the one that a restore would choose, by all that the caller knows. */
  readonly isChosen?: boolean;
  /** As `listData` returns it. */
  readonly data?: readonly BackupData[];
  /** As `listIdentities` returns them. */
  readonly identities?: readonly string[] | undefined;
  /** As `getRecipients` returns them. */
  readonly recipients?: string | undefined;
  /** For a damaged backup: whether the other vault has all that it lacks here. Absent if not, or without such a vault. */
  readonly isWholeElsewhere?: true | 'unknown' | undefined;
}

export interface DeletionRequest {
  /** The network of whoever wants to delete. */
  readonly network: string;
  readonly store: BackupStore;
  /** All backups of one node in the store, including those that will stay. */
  readonly backups: readonly StoredBackup[];
  /** `unreadable`: the key of a newer record that cannot be used. */
  readonly evidence?: Evidence & { readonly unreadable?: string };
}

/**
 * The gate that every deletion of a backup must pass. Returns the reasons for each backup that must stay, by its number.
 * Throws `ForeignVault` if nothing at all may be deleted in the store.
 */
export function listDeletionRefusals(request: DeletionRequest): ReadonlyMap<number, readonly KeepReason[]> {
  const { network, store, backups } = request;
  const evidence: NonNullable<DeletionRequest['evidence']> = request.evidence ?? NO_EVIDENCE;
  assertStoreOfNetwork(store, network);
  const refusals = new Map<number, KeepReason[]>();
  const refuse = (backup: StoredBackup | undefined, reason: KeepReason) =>
    backup && refusals.set(backup.seq, [...(refusals.get(backup.seq) ?? []), reason]);

  const whole = backups.filter(({ isWhole }) => isWhole).sort((a, b) => b.seq - a.seq);
  // `isWhole` speaks for the files in this store, which the caller may just have read again.
  const known = { ...evidence, damage: evidence.damage.filter(({ file }) => isInRepository(file)) };
  // A plan may take a backup that shares its base with one that failed. But no other backup is deleted in its favour.
  const isSuspect = ({ seq, data = [] }: StoredBackup) =>
    !findRestoreTest(evidence, seq) && data.some(({ id }) => listFailuresOnBase(evidence, id).length > 0);
  const usable = whole.filter(
    (backup) => backup.isVerified !== false && listRecordedFaults(known, backup).length === 0 && !isSuspect(backup),
  );
  const confirmed = { ...evidence, keys: evidence.keys.filter((test) => test.opened) };
  const opened = usable.find((backup) => findKeyTest(confirmed, backup));
  const readInRepository = usable.find(({ seq }) => getRepositoryReadAt(evidence, seq));
  // Only a restore reads a snapshot.
  const read = usable.find((backup) =>
    isReadBy(backup, 'nobody')
      ? findRestoreTest(evidence, backup.seq)
      : getDataReadAt(evidence, backup, backup.data ?? [], store.role),
  );
  const restored = usable.find(({ seq }) => findRestoreTest(evidence, seq));
  refuse(usable[0] ?? whole[0], { code: 'newest-whole' });
  const current = usable.find(({ discarded }) => discarded === undefined);
  if (current !== usable[0]) refuse(current, { code: 'newest-of-present' });
  const chosen = backups.find(({ isChosen }) => isChosen);
  if (chosen !== usable[0] && chosen !== current) refuse(chosen, { code: 'chosen-by-restore' });
  refuse(opened, { code: 'newest-opened' });
  if (!isReadBy(read, 'repository')) refuse(read, { code: 'newest-read' });
  const withFilesRead = usable.find(({ seq }) => getReadAt(evidence, { seq }, store.role));
  if (isReadBy(withFilesRead, 'nobody')) refuse(withFilesRead, { code: 'newest-files-read' });
  // A listing shows a dump that has lost its files, but not a pgBackRest backup.
  const newestRead = Math.max(read?.seq ?? 0, readInRepository?.seq ?? 0);
  for (const backup of backups)
    if (isReadBy(backup, 'repository') && backup.seq >= newestRead) refuse(backup, { code: 'no-newer-read' });
  refuse(restored, { code: 'newest-restored' });
  for (const backup of listLastForEarlierRecipients(usable.filter(({ seq }) => seq > (opened?.seq ?? 0))))
    refuse(backup, { code: 'earlier-recipients' });
  const bestFirst = [...usable, ...whole, ...backups.toSorted((a, b) => b.seq - a.seq)];
  for (const backup of listLastOfEarlierIdentities(bestFirst)) refuse(backup, { code: 'earlier-identity' });

  for (const backup of backups) {
    const { seq, isWhole, isWholeElsewhere } = backup;
    if (evidence.unreadable !== undefined) refuse(backup, { code: 'evidence-unusable', key: evidence.unreadable });
    if (isWhole) continue;
    if (seq > (usable[0]?.seq ?? 0)) refuse(backup, { code: 'no-newer-whole' });
    if (isWholeElsewhere === true) refuse(backup, { code: 'whole-elsewhere' });
    if (isWholeElsewhere === 'unknown') refuse(backup, { code: 'maybe-whole-elsewhere' });
  }
  return refusals;
}

const isReadBy = (backup: StoredBackup | undefined, reader: BackupKind['readBy']): boolean =>
  backup?.data?.some(({ kind }) => kind.readBy === reader) === true;

/** The keys of an earlier identity may still own something. Even a damaged backup may have them whole. */
function listLastOfEarlierIdentities(bestFirst: readonly StoredBackup[]): StoredBackup[] {
  const seen = new Set(bestFirst[0]?.identities);
  return bestFirst.filter(({ identities = [] }) => {
    const isLast = identities.some((each) => !seen.has(each));
    for (const each of identities) seen.add(each);
    return isLast;
  });
}

/** Nobody knows yet that anyone has a key for the newest recipients. Backups that name none may have had others. */
function listLastForEarlierRecipients(newestFirst: readonly StoredBackup[]): StoredBackup[] {
  if (newestFirst[0]?.recipients === undefined) return [];
  const groups = [...Map.groupBy(newestFirst, ({ recipients }) => recipients).values()];
  return groups.slice(1).flatMap((group) => group.slice(0, 1));
}

/** Throws `ForeignVault` if the store belongs to another network. */
export function assertStoreOfNetwork({ name, network: owner }: BackupStore, network: string, remedy?: string): void {
  if (owner === undefined || owner === network) return;
  throw new ForeignVault(
    `the vault ${name} belongs to network ${owner}, not ${network}`,
    remedy ?? 'Use one vault for each network, or correct `network` in the config.',
  );
}
