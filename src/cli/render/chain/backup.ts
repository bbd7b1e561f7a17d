import { type ChainRecord, FILES_PER_RUN } from '#core/chain/chain.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { ChainBackupOutcome } from '#features/backup/chain/backup.ts';
import type { ImportedHistory } from '#features/backup/import/import-history.ts';
import type { SetBackup } from '#features/backup/sets/backup.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';

/** The first line of a backup's result, for sets and chains alike. */
export function formatBackupHeading({ outcome, manifest }: ChainBackupOutcome | SetBackup, summary: string): string {
  const { node, seq, slot } = manifest.value;
  return outcome === 'sealed'
    ? `Backup ${node}/${seq} finished: ${summary}`
    : `Nothing to do: the backup for ${slot} exists already, as ${node}/${seq}`;
}

export function formatChainBackup(backup: ChainBackupOutcome, duration: string): string[] {
  const { manifest, files, left } = backup;
  const { head, orphaned } = manifest.value;
  const agreed = files[0]?.evidence.answers.filter(({ outcome }) => outcome === 'agrees');
  const agreement =
    agreed === undefined ? '' : `, cross-checked with ${agreed.map(({ validator }) => validator).join(', ')}`;
  const replaced = formatCount(orphaned.length, 'older file has', 'older files have');
  return [
    formatBackupHeading(backup, formatExportedFiles(backup, duration)),
    head === null ? 'The vault has no block yet.' : `The vault has blocks 0 to ${head.number}${agreement}.`,
    ...(orphaned.length === 0 ? [] : [`${replaced} blocks that the chain has replaced. Nothing was deleted.`]),
    left === 0
      ? 'Newer blocks are backed up once they are final and the validators agree on them.'
      : formatRemainingBlocks(left, head?.number ?? 0),
  ];
}

export const formatChainBackupDetails = (backup: ChainBackupOutcome | ImportedHistory): string[] =>
  formatTable([
    ['  vault', backup.vault.url],
    ['  history', formatCount('records' in backup ? backup.records.length : backup.historyFiles, 'file')],
    ['  last block', backup.manifest.value.head?.hash ?? 'none'],
    ['  manifest', backup.manifest.sha256],
  ]);

function formatExportedFiles({ files, backlog }: ChainBackupOutcome, duration: string): string {
  if (files.length > 0) return `${formatCount(files.length, 'file')}, ${formatTotalSize(files)} in ${duration}`;
  return `nothing to export, ${backlog === undefined ? 'the chain has not grown' : 'no new block is final'}`;
}

/** Says how many blocks are left after a run hit its file limit. The count is undefined if the height is unknown. */
function formatRemainingBlocks(remainingBlockCount: number | undefined, headBlockNumber: number): string {
  const blocks =
    remainingBlockCount === undefined
      ? 'perhaps'
      : `${formatCount(remainingBlockCount, 'block')}, up to ${headBlockNumber + remainingBlockCount}`;
  return `More to come: ${blocks}. A run exports at most ${FILES_PER_RUN} files. Run it again, or let \`serve\` continue.`;
}

export function formatImportedHistory({ manifest, records }: ImportedHistory, render: RenderAdvice): string[] {
  const { node, seq, head } = manifest.value;
  return [
    `Imported and verified blocks 0 to ${head?.number ?? 'none'} as backup ${node}/${seq}: ${formatCount(records.length, 'file')}, ${formatTotalSize(records)}.`,
    render('The next run of `ledgerhold backup` continues from there.'),
  ];
}

export const formatTotalSize = (records: readonly ChainRecord[]): string =>
  formatBytes(records.reduce((sum, { file }) => sum + file.size, 0));
