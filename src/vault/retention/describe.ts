import { type BackupAnswers, hasOpenLoss } from '#core/decision/condition.ts';
import type { Backup } from '#core/decision/facts.ts';
import {
  findKeyTest,
  findRestoreTest,
  getReadAt,
  getRepositoryReadAt,
  listDamage,
  listFailuresOnBase,
} from '#core/evidence/queries.ts';
import { type Evidence, SNAPSHOT_MISSING } from '#core/evidence/record.ts';
import { isInRepository } from '#core/kinds/kinds.ts';
import { listRecordedFaults } from '#core/restore/faults.ts';
import { getIdentitiesState } from '#core/sets/absent-identities.ts';
import { isExtraBackup } from '#core/sets/extra-backup.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { findPruningWindowHours } from '#core/sets/pruning-windows.ts';
import { getRecipients } from '#core/sets/recipients.ts';
import { describeLedger, type ReadRecord } from '../history/backups.ts';

type AssessedBackup = BackupAnswers & { readonly manifest: Manifest };

/** The facts that a backup's manifest, its condition and the evidence give, without a request. */
export function describeBackup(row: AssessedBackup, record: ReadRecord): Backup {
  const { manifest } = row;
  const { evidence, role } = record;
  const { seq, sealedAt, reason } = manifest;

  const recipients = getRecipients(manifest);
  const confirmedKeys = { ...evidence, keys: evidence.keys.filter(({ opened }) => opened) };
  const test = findRestoreTest(evidence, seq);

  // Only the first vault's retention looks for data outside the vault. The second relies on what it has recorded.
  const isVouchedFor = role === 'second' && listMissingSnapshots(evidence).length === 0;

  return {
    seq,
    sealedAt,
    reason,
    verdict: manifest.verdict.status,
    isExtra: isExtraBackup(manifest),
    ledger: describeLedger(row, record),
    pruningWindowHours: findPruningWindowHours(undefined, manifest.node, manifest),
    condition: row.condition === 'not-checked' && isVouchedFor ? 'whole' : row.condition,
    damagedPart: row.defects[0]?.about,
    alarmSinceMs: hasOpenLoss(row) ? findAlarmStartMs(seq, record) : undefined,
    identities: getIdentitiesState(manifest)?.state,
    recipients,
    isKeyConfirmed: findKeyTest(confirmedKeys, { seq, recipients }) !== undefined,
    hasNoKey: row.opens === false,
    readers: row.components.map(({ kind }) => kind.readBy),
    wereFilesRead: getReadAt(evidence, { seq }, role) !== undefined,
    wasRepositoryRead: getRepositoryReadAt(evidence, seq) !== undefined,
    passedRestoreTest: test !== undefined && test.failure === undefined,
    hasFailedTest: row.hasFailedTest,
    isSuspect: isSuspect(row, evidence),
  };
}

const listMissingSnapshots = ({ failures }: Evidence) => failures.filter(({ name }) => name === SNAPSHOT_MISSING);

function findAlarmStartMs(seq: number, { evidence, role }: ReadRecord): number | undefined {
  const records = [...listDamage(evidence, { seq }, role), ...listMissingSnapshots(evidence)];
  return records.length === 0 ? undefined : Math.max(...records.map(({ at }) => Date.parse(at)));
}

function isSuspect({ manifest: { seq }, components }: AssessedBackup, evidence: Evidence): boolean {
  // Its condition speaks for the files in the vault, which may just have been read again.
  const outsideVault = { ...evidence, damage: evidence.damage.filter(({ file }) => isInRepository(file)) };
  if (listRecordedFaults(outsideVault, { seq, data: components }).length > 0) return true;

  const sharesFailedBase = components.some(({ id }) => listFailuresOnBase(evidence, id).length > 0);
  return sharesFailedBase && findRestoreTest(evidence, seq) === undefined;
}
