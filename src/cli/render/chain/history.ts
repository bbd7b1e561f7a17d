import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import { formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import type { ChainHistory } from '../../../features/status/history/history.ts';
import type { RenderAdvice } from '../advice.ts';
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
export function formatChainBackupList(
  histories: readonly ChainHistory[],
  now: Date,
  render: RenderAdvice,
): string[] | undefined {
  const rows = histories.flatMap(({ manifests, entries }) =>
    manifests.map(({ value: { node, seq, slot, sealedAt, reason } }) => {
      const added = entries.filter((entry) => entry.seq === seq);
      const files = added.map(({ record }) => record.value);
      const range = files.length === 0 ? 'none' : `${files[0]?.start.number} to ${files.at(-1)?.end.number}`;
      const blocks = added.every(({ canonical }) => canonical) ? range : `${range}, since replaced`;
      return [`${node}/${seq}`, slot, formatTimeAgo(sealedAt, now), blocks, formatTotalSize(files), reason];
    }),
  );
  if (rows.length === 0) return undefined;
  return [
    ...formatTable([['BACKUP', 'SCHEDULED', 'FINISHED', 'NEW BLOCKS', 'SIZE', 'REASON'], ...rows]),
    '',
    `${formatCount(rows.length, 'backup')} in ${histories[0]?.vault}. Files and signatures were not checked: ${render('`ledgerhold verify`')} does that.`,
  ];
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
