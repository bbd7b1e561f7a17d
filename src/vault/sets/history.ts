import { getHistoryUnit } from '../../core/history/range.ts';
import type { HistoryBackup, HistoryFacts } from '../../core/history/stretches.ts';
import { listData } from '../../core/kinds/kinds.ts';
import { listRecordedFaults } from '../../core/restore/faults.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { readEvidence } from '../evidence.ts';
import { readVaultFormat } from '../format.ts';
import { listRecoveries, toHistoryBackup } from '../history/backups.ts';
import type { Trust } from '../trust.ts';
import { verifyLogEntry } from '../verify-log.ts';
import { readRestoreLog } from './backup-guard.ts';
import { listOpenSeqs } from './kept.ts';
import { withListedTombstones } from './listed-tombstones.ts';
import { findNewestManifest } from './newest.ts';
import { listSetObjects } from './open-log.ts';
import { readRetentionSummary } from './summary.ts';

export interface HistoryReader extends Pick<HistoryFacts, 'period' | 'pruningWindows'> {
  readonly vault: Vault;
  readonly trust: Trust;
  readonly now: Date;
  /** The numbers of the backups in which the caller has just found damage. */
  readonly damaged?: ReadonlySet<number>;
}

/**
 * Reads what a node's signed documents and a listing of its files say about its history. A backup whose manifest cannot
 * be verified counts as damaged. Undefined for a node without a participant or sequencer.
 */
export async function readHistoryFacts(reader: HistoryReader, node: string): Promise<HistoryFacts | undefined> {
  const { vault, trust, now, period, pruningWindows } = reader;
  if (!hasHistory(await findNewestManifest(vault, node))) return undefined;
  const network = (await readVaultFormat(vault))?.network;
  // A second vault may still have backups that another vault's summary and tombstones call expired.
  const summary = await readRetentionSummary(vault, node, { trust, isOwnOnly: true });
  const listed = await withListedTombstones(vault, node, summary);
  // The links between manifests are left to `verify`: they would double the manifests to read.
  const entries = await mapConcurrent(await listOpenSeqs(vault, node, summary), (seq) =>
    verifyLogEntry({ vault: listed, node, network, trust, slots: new Map() }, seq, undefined),
  );
  const [{ sizes }, evidence, log] = await Promise.all([
    listSetObjects(vault, node, entries),
    readEvidence({ vault, network, trust }, node, now),
    readRestoreLog(vault, node),
  ]);
  const backups = entries.flatMap(({ seq, manifest, tombstone, findings }): HistoryBackup[] => {
    if (manifest === undefined) return [];
    const data = listData(manifest.value);
    const artifacts = manifest.value.components.flatMap((each) => each.artifacts);
    const hasFiles = artifacts.every(({ key, size }) => sizes.get(key) === size);
    if (tombstone !== undefined && (!hasFiles || data.some(({ kind }) => kind.outside))) return [];
    const faults = listRecordedFaults(evidence, { seq, data });
    const isDamaged =
      !hasFiles ||
      reader.damaged?.has(seq) === true ||
      findings.some(({ level }) => level !== 'note') ||
      faults.some(({ cause }) => cause === 'damaged');
    const state = isDamaged ? 'damaged' : faults.length > 0 ? 'doubtful' : 'good';
    return [toHistoryBackup(manifest.value, state, { evidence, role: 'first', now })];
  });
  return { backups, recoveries: listRecoveries(node, log), period, pruningWindows };
}

const hasHistory = (manifest: Pick<Manifest, 'components'> | undefined): boolean =>
  manifest?.components.some(({ role }) => getHistoryUnit(role) !== undefined) === true;
