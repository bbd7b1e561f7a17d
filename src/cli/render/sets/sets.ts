import { describeKeepReason, type KeepReason } from '#core/decision/keep-reasons.ts';
import { listData } from '#core/kinds/kinds.ts';
import { findIdentitiesAbsence } from '#core/sets/absent-identities.ts';
import { getSetBytes } from '#core/sets/chunks.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ORDER_WORDS } from '#core/sets/order-words.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { isColdSet, isDataGone, type ListedSet, type ReadableSet, type SetList } from '#features/status/sets/list.ts';
import type { RenderAdvice, Span } from '../../command.ts';
import { type BackupRow, type BackupTable, KEPT_TITLE, ORDER_TITLE } from './backup-table.ts';

const TITLES = [ORDER_TITLE, 'SIZE', 'REASON', 'SIGNATURE', KEPT_TITLE];

const ELLIPSIS = '…';
const SHORTENED_NOTE = 'Add --verbose for every reason why a backup is kept.';

export const COLD_NOTE =
  'A cold backup must be thawed before a restore: `ledgerhold restore plan --set BACKUP` prints the command.';

export function buildSetTable(list: SetList, node: string | undefined, render: RenderAdvice): BackupTable {
  const hidden = [
    ...(list.areSignaturesChecked ? [] : ['SIGNATURE']),
    ...(list.sets.some((set) => formatKeptFor(set) !== '') ? [] : [KEPT_TITLE]),
  ];
  const isShown = (_: unknown, column: number): boolean => !hidden.includes(TITLES[column] ?? '');

  const rows = list.sets.map((set): BackupRow => {
    const cells = buildCells(set, render).filter(isShown);
    return 'fault' in set ? { id: set.id, cells } : { id: set.id, times: set.manifest.value, cells };
  });
  return { titles: TITLES.filter(isShown), rows, notes: formatNotes(list, node, render) };
}

/** Reasons of the policy, and those that nearly every newest backup has. */
const isRoutine = ({ code }: KeepReason): boolean =>
  ['last', 'period', 'earlier-recipients'].includes(code) || code.startsWith('newest-');

/** Keeps each unusual reason why a backup is kept, such as a hold, or else the first one. `…` stands for the others. */
export function shortenKeepReasons(list: SetList): SetList {
  const sets = list.sets.map((set): ListedSet => {
    if ('fault' in set || set.keptFor === undefined) return set;

    const unusual = set.keptFor.filter((reason) => !isRoutine(reason));
    const shown = unusual.length > 0 ? unusual : set.keptFor.slice(0, 1);
    return shown.length === set.keptFor.length ? set : { ...set, keptFor: shown, hasMoreReasons: true };
  });
  return { ...list, sets };
}

function formatNotes(list: SetList, node: string | undefined, render: RenderAdvice): string[] {
  const { vault, sets } = list;
  if (sets.length === 0 && node !== undefined)
    return [`No backups of ${node} in ${vault}. Leave out --node to see those of all nodes.`];
  if (sets.length === 0)
    return [`No backups in ${vault} yet. If this vault is new, take the first with ${render('`ledgerhold backup`')}.`];

  return [
    ...sets.flatMap((set) =>
      'fault' in set && !isColdSet(set) ? [`${set.id}: ${set.fault.message}. ${render(set.fault.remedy)}`] : [],
    ),
    ...(sets.some((set) => 'hasMoreReasons' in set) ? [SHORTENED_NOTE] : []),
    ...(sets.some(isColdSet) ? [render(COLD_NOTE)] : []),
    ...formatPhysicalBackupProblems(sets.filter((set): set is ReadableSet => !('fault' in set))),
    ...list.chains.map((name) =>
      render(`The backups of ${name} are listed apart: \`ledgerhold list --node ${name}\`.`),
    ),
    `${formatCount(sets.length, 'backup')} in ${vault}. Their files were not read: ${render('`ledgerhold verify`')} does that.`,
  ];
}

function buildCells(set: ListedSet, render: RenderAdvice): Span[] {
  if ('fault' in set) {
    const state: Span = isColdSet(set) ? { text: 'cold' } : { text: set.state, style: 'red' };
    return [state, ...['-', '-', '-', ''].map((text) => ({ text }))];
  }

  const { value } = set.manifest;
  const state = `${formatState(set)}${isColdSet(set) ? ', cold' : ''}`;
  const rest = [formatSetSize(value), value.reason, set.signature ?? '', render(formatKeptFor(set))];
  return [{ text: state, ...getStateStyle(set) }, ...rest.map((text) => ({ text }))];
}

function getStateStyle(set: ReadableSet): Pick<Span, 'style'> {
  if (set.isDamaged === true || isDataGone(set)) return { style: 'red' };
  if (set.state === 'expired') return { style: 'dim' };
  return set.manifest.value.verdict.status === 'proven' ? {} : { style: 'yellow' };
}

function formatKeptFor(set: ListedSet): string {
  if ('fault' in set || set.keptFor === undefined) return '';
  if (set.keptFor.length === 0) return 'until the next retention';

  const reasons = set.keptFor.map(describeKeepReason);
  return (set.hasMoreReasons === true ? [...reasons, ELLIPSIS] : reasons).join('; ');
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
