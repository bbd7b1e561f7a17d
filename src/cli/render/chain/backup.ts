import { type ChainRecord, FILES_PER_RUN } from '../../../core/chain/chain.ts';
import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import type { ChainBackup } from '../../../features/backup/chain/backup.ts';
import type { ImportedHistory } from '../../../features/backup/import/import-history.ts';
import type { SetBackup } from '../../../features/backup/sets/backup.ts';
import { formatTable } from '../../../features/shared/format.ts';

/** The first line of a backup's result, for sets and chains alike. */
export function formatBackupHeading({ outcome, manifest }: ChainBackup | SetBackup, summary: string): string {
  const { node, seq, slot } = manifest.value;
  return outcome === 'sealed'
    ? `Backup ${node}/${seq} finished: ${summary}`
    : `Nothing to do: the backup for ${slot} exists already, as ${node}/${seq}`;
}

export function formatChainBackup(backup: ChainBackup): string[] {
  const { manifest, files, historyFiles, left } = backup;
  const { head, orphaned } = manifest.value;
  const agreed = files[0]?.evidence.answers.filter(({ outcome }) => outcome === 'agrees');
  const kept = orphaned.length === 1 ? 'it is kept' : 'they are kept';
  return [
    formatBackupHeading(backup, `stored in ${backup.vault.url}`),
    ...formatTable([
      ['  exported', formatExportedFilesSummary(backup)],
      ...(agreed === undefined ? [] : [['  agreed by', agreed.map(({ validator }) => validator).join(', ')]]),
      ...(orphaned.length === 0 ? [] : [['  left', `${formatCount(orphaned.length, 'file')} left the chain; ${kept}`]]),
      ['  history', `${formatCount(historyFiles, 'file')}, blocks 0 to ${head?.number ?? 'none'}`],
      ...(head === null ? [] : [['  head', head.hash]]),
      ['  manifest', manifest.sha256],
    ]),
    left === 0
      ? 'The node may be further: a block is exported once it is final and the validators agree on it.'
      : formatRemainingBlocks(left, head?.number ?? 0),
  ];
}

function formatExportedFilesSummary({ files, backlog }: ChainBackup): string {
  if (files.length > 0) return `${formatCount(files.length, 'file')}, ${formatTotalSize(files)}`;
  return backlog === undefined ? 'nothing: the chain has not grown' : 'nothing: no new block is final';
}

/** Says how many blocks are left after a run hit its file limit. The count is undefined if the height is unknown. */
function formatRemainingBlocks(remainingBlockCount: number | undefined, headBlockNumber: number): string {
  const blocks =
    remainingBlockCount === undefined
      ? 'perhaps'
      : `${formatCount(remainingBlockCount, 'block')}, up to ${headBlockNumber + remainingBlockCount}`;
  return `More to come: ${blocks}. A run takes ${FILES_PER_RUN} files. Run it again, or let \`serve\` continue.`;
}

export function formatImportedHistory({ manifest, records, vault }: ImportedHistory): string[] {
  const { node, seq, head } = manifest.value;
  return [
    `Imported ${formatCount(records.length, 'file')} as ${node}/${seq} into ${vault.url}`,
    ...formatTable([
      ['  blocks', `0 to ${head?.number ?? 'none'}, each verified, ${formatTotalSize(records)}`],
      ['  head', head?.hash ?? ''],
      ['  manifest', manifest.sha256],
    ]),
    'The next run of `ledgerhold backup` continues from there.',
  ];
}

const formatTotalSize = (records: readonly ChainRecord[]): string =>
  formatBytes(records.reduce((sum, { file }) => sum + file.size, 0));
