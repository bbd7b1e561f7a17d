import type { BackupAnswers } from '#core/decision/condition.ts';
import type { LedgerFacts } from '#core/decision/facts.ts';
import { toHistoryEntry } from '#core/decision/history.ts';
import { getDataReadAt, STALE_SECONDS } from '#core/evidence/queries.ts';
import type { Evidence, VaultRole } from '#core/evidence/record.ts';
import type { HistoryBackup, Recovery } from '#core/history/facts.ts';
import { parseSetSeq } from '#core/names.ts';
import { listRecordedFaults } from '#core/restore/faults.ts';
import { listComponentRestores, type RestoreEntry } from '#core/restore/restore-log.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getAgeSeconds } from '#core/time/age.ts';

export interface ReadRecord {
  readonly evidence: Evidence;
  readonly role: VaultRole;
  readonly now: Date;
}

/** An inventory's row. The second account verifies no signature, and has no `isVerified`. */
type Row = BackupAnswers & { readonly manifest: Manifest; readonly isVerified?: boolean };

export const toHistoryBackup = (row: Row, record: ReadRecord): HistoryBackup =>
  toHistoryEntry(describeLedger(row, record));

export function describeLedger(row: Row, { evidence, role, now }: ReadRecord): LedgerFacts {
  const { manifest, opens } = row;

  const components = row.components.map((data) => {
    const readAt = getDataReadAt(evidence, manifest, [data], role);
    const faults = listRecordedFaults(evidence, { seq: manifest.seq, data: [data], role });

    return {
      component: data.component,
      isWhole: row.isVerified === false ? false : data.isWhole,
      hasFailedRestore: faults.some(({ cause }) => cause === 'test-failed'),
      isRead: readAt !== undefined && getAgeSeconds(readAt, now) <= STALE_SECONDS.read,
    };
  });

  const hasDamagedReceipt = row.defects.some(({ component }) => component === undefined);
  return { manifest, opens, hasDefect: row.isWhole === false, hasDamagedReceipt, components };
}

/** The recoveries in a node's restore log. */
export function listRecoveries(node: string, entries: readonly RestoreEntry[]): Recovery[] {
  const toState = (set = '') => (set.startsWith(`${node}/`) ? { seq: parseSetSeq(set) } : undefined);
  const recoveries: Recovery[] = [];
  const restored = new Set(entries.flatMap(({ databases = [] }) => databases.map(({ component }) => component)));
  for (const component of restored) {
    for (const { at, set, to, undone } of listComponentRestores(component, entries)) {
      recoveries.push({ component, at, from: to === undefined ? toState(set) : { at: to }, undoneAt: undone });
      if (undone !== undefined) recoveries.push({ component, at: undone, from: { at } });
    }
  }
  for (const { act, set, databases = [], sources = [], ...entry } of entries) {
    const at = Date.parse(entry.at);
    // The restore of a volume may name no database.
    if (act === 'restored' && databases.length === 0) recoveries.push({ component: undefined, at, from: toState(set) });
    for (const { component } of sources) recoveries.push({ component, at, from: { at } });
  }
  return recoveries;
}
