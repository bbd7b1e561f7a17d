import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import { formatTable } from '../../../features/shared/format.ts';
import type { ChainHistory } from '../../../features/status/history/history.ts';

export function formatHistory(history: ChainHistory): string[] {
  const { node, vault, entries, canonical: files } = history;
  const bytes = files.reduce((sum, { file }) => sum + file.size, 0);
  const orphaned = entries.length - files.length;
  const orphanedText = orphaned === 0 ? '' : `; ${orphaned} no longer part of the chain`;
  const head = history.head?.value.head;
  return [
    `${node} is backed up in ${formatCount(files.length, 'file')} (${formatBytes(bytes)}), in the vault ${vault}${orphanedText}`,
    ...(head === null || head === undefined ? [] : [`The last block is ${head.number}, with the hash ${head.hash}`]),
    ...formatHistoryFiles(entries),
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
