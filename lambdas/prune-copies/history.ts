import type { Evidence } from '../../src/core/evidence/record.ts';
import { chooseHistoryCover } from '../../src/core/history/cover.ts';
import type { HistoryBackup, HistoryFacts } from '../../src/core/history/facts.ts';
import { buildHistory } from '../../src/core/history/stretches.ts';
import type { BackupAnswers } from '../../src/core/inventory.ts';
import { listData } from '../../src/core/kinds/kinds.ts';
import { toInstant } from '../../src/core/names.ts';
import { selectKeptIfWhole, withoutDefects } from '../../src/core/retention/if-whole.ts';
import type { Manifest } from '../../src/core/sets/manifest.ts';
import type { RetentionPolicy } from '../../src/core/sets/retention-policy.ts';
import type { Vault } from '../../src/core/vault.ts';
import { listRecoveries, toHistoryBackup } from '../../src/vault/history/backups.ts';
import { readRestoreLog } from '../../src/vault/sets/backup-guard.ts';

interface CopiesRequest extends Pick<HistoryFacts, 'pruningWindows'> {
  readonly vault: Vault;
  readonly node: string;
  readonly keep: RetentionPolicy;
  readonly evidence: Evidence;
  readonly now: Date;
}

/** A backup in the second account. The first account has written its manifest. */
interface CopiedBackup {
  readonly seq: number;
  readonly manifest: Manifest | undefined;
  readonly answers: BackupAnswers | undefined;
  readonly parts: readonly { readonly copiedAt: Date }[];
}

/**
 * The numbers of the backups that `history` keeps in the second account, which cannot read their data. Whoever takes
 * over the first account can forge dates, so a backup also stays if it would by the time at which it arrived.
 */
export async function listCopiesForHistory(request: CopiesRequest, copies: readonly CopiedBackup[]): Promise<number[]> {
  const { vault, node, keep, pruningWindows, evidence, now } = request;
  if (keep.history === undefined) return [];

  const choose = (recoveries: HistoryFacts['recoveries'], isByArrival: boolean, assumedWhole: readonly number[]) => {
    const backups = copies.flatMap(({ seq, manifest, answers, parts: [part] }): HistoryBackup[] => {
      if (!manifest || !answers || !part || listData(manifest, 'aws').length > 0) return [];
      const sealedAt = isByArrival ? toInstant(part.copiedAt) : manifest.sealedAt;
      const assumed = assumedWhole.includes(seq) ? withoutDefects(answers) : answers;
      const row = { ...assumed, manifest: { ...manifest, sealedAt } };
      return [{ ...toHistoryBackup(row, { evidence, role: 'second', now }), isRead: () => true }];
    });
    return [
      ...chooseHistoryCover(buildHistory({ backups, recoveries, period: keep.history, pruningWindows })).kept.keys(),
    ];
  };

  const recorded = listRecoveries(node, await readRestoreLog(vault, node));
  const listKept = async (assumedWhole: readonly number[]) => [
    ...choose(recorded, false, assumedWhole),
    ...choose([], true, assumedWhole),
  ];
  const damaged = copies.filter(({ answers }) => answers?.isWhole === false).map(({ seq }) => seq);

  return [...(await listKept([])), ...(await selectKeptIfWhole(damaged, listKept))];
}
