import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatTable } from '#features/shared/format.ts';
import type { ChainBackups } from '#features/status/history/backups.ts';
import type { ChainHistory } from '#features/status/history/history.ts';
import type { RenderAdvice, Span } from '../../command.ts';
import type { BackupRow, BackupTable } from '../sets/backup-table.ts';
import { COLD_NOTE } from '../sets/sets.ts';
import { formatTotalSize } from './backup.ts';

export function formatHistory(history: ChainHistory): string[] {
  const { node, vault, entries, canonical: files } = history;
  const orphaned = entries.length - files.length;
  const orphanedText = orphaned === 0 ? '' : `; ${orphaned} no longer part of the chain`;
  const head = history.head?.value.head;
  return [
    `${node} is backed up in ${formatCount(files.length, 'file')} (${formatTotalSize(files)}), in the vault ${vault}${orphanedText}`,
    ...(head === null || head === undefined ? [] : [`The last block is ${head.number}, with the hash ${head.hash}`]),
    ...formatHistoryFiles(entries),
  ];
}

/** One row for each backup of these chains. Undefined if they have none. */
export function buildChainBackupTable(
  histories: readonly ChainBackups[],
  render: RenderAdvice,
): BackupTable | undefined {
  const rows = histories.flatMap(buildBackupRows);
  if (rows.length === 0) return undefined;

  const notes = [
    ...(histories.some(({ coldSeqs }) => (coldSeqs?.size ?? 0) > 0) ? [render(COLD_NOTE)] : []),
    `${formatCount(rows.length, 'backup')} in ${histories[0]?.vault}. Files and signatures were not checked: ${render('`ledgerhold verify`')} does that.`,
  ];
  return { titles: ['NEW BLOCKS', 'SIZE', 'REASON'], rows, notes };
}

const toCells = (...texts: string[]): Span[] => texts.map((text) => ({ text }));

function buildBackupRows({ node, manifests, entries, coldSeqs = new Set() }: ChainBackups): BackupRow[] {
  const rows = new Map<number, BackupRow>(
    [...coldSeqs].map((seq) => [seq, { id: `${node}/${seq}`, cells: toCells('cold', '-', '-') }]),
  );
  const entriesBySeq = Map.groupBy(entries, ({ seq }) => seq);

  for (const { seq, slot, sealedAt, reason, records } of manifests.map(({ value }) => value)) {
    const added = entriesBySeq.get(seq) ?? [];
    if (coldSeqs.has(seq) && added.length < records.length) continue;

    const files = added.map(({ record }) => record.value);
    const blocks = [files.length === 0 ? 'none' : `${files[0]?.start.number} to ${files.at(-1)?.end.number}`];
    if (!added.every(({ canonical }) => canonical)) blocks.push('since replaced');
    if (coldSeqs.has(seq)) blocks.push('cold');
    const cells = toCells(blocks.join(', '), formatTotalSize(files), reason);
    rows.set(seq, { id: `${node}/${seq}`, times: { slot, sealedAt }, cells });
  }

  return [...rows].sort(([a], [b]) => a - b).map(([, row]) => row);
}

export const formatHistoryFiles = (entries: ChainHistory['entries']): string[] =>
  formatTable(
    entries.map(({ record: { value }, canonical }) => [
      `  ${value.file.name}`,
      formatCount(value.end.number - value.start.number + 1, 'block'),
      formatBytes(value.file.size),
      ...(canonical ? [] : ['no longer part of the chain']),
    ]),
  );
