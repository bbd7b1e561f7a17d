import { getDataReadAt, STALE_SECONDS } from '../../core/evidence/queries.ts';
import type { Evidence, VaultRole } from '../../core/evidence/record.ts';
import type { HistoryBackup, Recovery } from '../../core/history/stretches.ts';
import { listData } from '../../core/kinds/kinds.ts';
import { parseSetSeq } from '../../core/names.ts';
import { listComponentRestores, type RestoreEntry } from '../../core/restore/restore-log.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { getAgeSeconds } from '../../core/time/age.ts';

export interface ReadRecord {
  readonly evidence: Evidence;
  readonly role: VaultRole;
  readonly now: Date;
}

export const toHistoryBackup = (
  manifest: Manifest,
  state: HistoryBackup['state'],
  { evidence, role, now }: ReadRecord,
): HistoryBackup => ({
  manifest,
  state,
  isRead: (component) => {
    const data = listData(manifest).filter((each) => each.component === component);
    const at = getDataReadAt(evidence, manifest, data, role);
    return at !== undefined && getAgeSeconds(at, now) <= STALE_SECONDS.read;
  },
});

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
