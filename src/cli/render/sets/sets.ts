import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import { findIdentitiesAbsence } from '../../../core/sets/absent-identities.ts';
import { getSetBytes } from '../../../core/sets/chunks.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import { formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import type { ListedSet, SetList } from '../../../features/status/sets/list.ts';

const HEADER = ['BACKUP', 'SCHEDULED', 'FINISHED', 'ORDER', 'SIZE', 'REASON', 'SIGNATURE'];

export function formatSetList(list: SetList, now: Date): string[] {
  const { vault, sets } = list;
  if (sets.length === 0) return [formatNoSets(list)];
  const rows = [HEADER, ...sets.map((set) => buildSetTableRow(set, now))];
  return [
    ...formatTable(list.areSignaturesChecked ? rows : rows.map((row) => row.slice(0, -1))),
    '',
    ...sets.flatMap((set) => ('fault' in set ? [`${set.id}: ${set.fault.message}. ${set.fault.remedy}`] : [])),
    `${formatCount(sets.length, 'backup')} in ${vault}. Their files were not read: \`ledgerhold verify\` does that.`,
  ];
}

const formatNoSets = ({ vault, chains }: SetList): string =>
  chains.length === 0
    ? `No backups in ${vault} yet. Take the first with \`ledgerhold backup\`.`
    : `No backups in ${vault}. It has the history of ${chains.join(', ')}: \`ledgerhold history\` lists the files.`;

function buildSetTableRow(set: ListedSet, now: Date): string[] {
  if ('fault' in set) return [set.id, '-', '-', set.state, '-', '-', '-'];
  const { value } = set.manifest;
  return [
    set.id,
    value.slot,
    formatTimeAgo(value.sealedAt, now),
    set.state === 'expired'
      ? `expired${set.isStillStored ? ', still stored' : ''}`
      : `${value.verdict.status === 'proven' ? 'verified' : 'not verified'}${formatAbsentIdentitiesSuffix(value)}`,
    formatBytes(getSetBytes(value)),
    value.reason,
    set.signature ?? '',
  ];
}

/** A short note if the set has no identities. `show` gives the reason. */
function formatAbsentIdentitiesSuffix(manifest: Manifest): string {
  const absence = findIdentitiesAbsence(manifest);
  if (absence === undefined) return '';
  return absence.absent === 'missing' ? ', no identities' : ', identities elsewhere';
}
