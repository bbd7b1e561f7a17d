import { listData } from '../../../core/kinds/kinds.ts';
import { findIdentitiesAbsence } from '../../../core/sets/absent-identities.ts';
import { getSetBytes } from '../../../core/sets/chunks.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import { ORDER_WORDS } from '../../../core/sets/order-words.ts';
import { formatBytes } from '../../../core/text/format-bytes.ts';
import { formatCount } from '../../../core/text/format-count.ts';
import { formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import {
  isColdSet,
  isDataGone,
  type ListedSet,
  type ReadableSet,
  type SetList,
} from '../../../features/status/sets/list.ts';
import type { RenderAdvice } from '../../command.ts';

const HEADER = ['BACKUP', 'SCHEDULED', 'FINISHED', 'DATABASE ORDER', 'SIZE', 'REASON', 'SIGNATURE', 'KEPT'];

export const COLD_NOTE =
  'A cold backup must be thawed before a restore: `ledgerhold restore plan --set BACKUP` prints the command.';

export function formatSetList(list: SetList, now: Date, node: string | undefined, render: RenderAdvice): string[] {
  const { vault, sets } = list;
  if (sets.length === 0 && node !== undefined)
    return [`No backups of ${node} in ${vault}. Leave out --node to see those of all nodes.`];
  if (sets.length === 0)
    return [`No backups in ${vault} yet. If this vault is new, take the first with ${render('`ledgerhold backup`')}.`];
  const rows = [HEADER, ...sets.map((set) => [...buildSetTableRow(set, now), render(formatKeptFor(set))])];
  const hidden = [
    ...(list.areSignaturesChecked ? [] : ['SIGNATURE']),
    ...(sets.some((set) => formatKeptFor(set) !== '') ? [] : ['KEPT']),
  ];
  return [
    ...formatTable(rows.map((row) => row.filter((_, column) => !hidden.includes(HEADER[column] ?? '')))),
    '',
    ...sets.flatMap((set) =>
      'fault' in set && !isColdSet(set) ? [`${set.id}: ${set.fault.message}. ${render(set.fault.remedy)}`] : [],
    ),
    ...(sets.some(isColdSet) ? [render(COLD_NOTE)] : []),
    ...formatPhysicalBackupProblems(sets.filter((set): set is ReadableSet => !('fault' in set))),
    ...list.chains.map((name) =>
      render(`The backups of ${name} are listed apart: \`ledgerhold list --node ${name}\`.`),
    ),
    `${formatCount(sets.length, 'backup')} in ${vault}. Their files were not read: ${render('`ledgerhold verify`')} does that.`,
  ];
}

function buildSetTableRow(set: ListedSet, now: Date): string[] {
  if ('fault' in set) return [set.id, '-', '-', isColdSet(set) ? 'cold' : set.state, '-', '-', '-'];
  const { value } = set.manifest;
  return [
    set.id,
    value.slot,
    formatTimeAgo(value.sealedAt, now),
    `${formatState(set)}${isColdSet(set) ? ', cold' : ''}`,
    formatSetSize(value),
    value.reason,
    set.signature ?? '',
  ];
}

function formatKeptFor(set: ListedSet): string {
  if ('fault' in set || set.keptFor === undefined) return '';
  return set.keptFor.length === 0 ? 'until the next retention' : set.keptFor.join('; ');
}

function formatState(set: ReadableSet): string {
  const { value } = set.manifest;
  if (set.state === 'expired' && set.isDamaged === true) return 'expired, DAMAGED: see `status`';
  if (set.state === 'expired') return `expired${set.isStillStored ? ', still stored' : ''}`;
  if (isDataGone(set)) return 'data is gone';
  if (set.isDamaged === true) return 'DAMAGED: see `status`';
  return `${ORDER_WORDS[value.verdict.status]}${formatAbsentIdentitiesSuffix(value)}`;
}

/** The size in the vault, and where the rest is. */
export function formatSetSize(manifest: Manifest): string {
  const places = listData(manifest, 'janitor').map(({ kind }) => kind.place);
  return [formatBytes(getSetBytes(manifest)), ...new Set(places)].join(' + ');
}

/** A place that is out of reach is named only once. */
function formatPhysicalBackupProblems(sets: readonly ReadableSet[]): string[] {
  const all = sets.flatMap(({ id, physical = [] }) =>
    physical.map(({ level, text }) => ({ level, line: `${id}: ${text}` })),
  );
  const unknown = all.findLast(({ level }) => level === 'unknown');
  return all.filter((each) => each.level === 'violation' || each === unknown).map(({ line }) => line);
}

/** A short note if the set has no identities. `show` gives the reason. */
function formatAbsentIdentitiesSuffix(manifest: Manifest): string {
  const absence = findIdentitiesAbsence(manifest);
  if (absence === undefined) return '';
  return absence.absent === 'missing' ? ', no identities' : ', identities elsewhere';
}
