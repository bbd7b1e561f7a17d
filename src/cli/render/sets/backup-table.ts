import { formatTable, formatTimeAgo } from '#features/shared/format.ts';
import type { Span, TerminalLine } from '../../command.ts';
import { layOutTable } from '../table.ts';
import { wrapLines } from '../wrap.ts';

export interface BackupRow {
  readonly id: string;
  /** Absent if the manifest cannot be read. */
  readonly times?: { readonly slot: string; readonly sealedAt: string };
  readonly cells: readonly Span[];
}

/** What `list` prints. Every row starts with the backup's id and its times, and `titles` name the cells after them. */
export interface BackupTable {
  readonly titles: readonly string[];
  readonly rows: readonly BackupRow[];
  readonly notes: readonly string[];
}

export const ORDER_TITLE = 'DATABASE ORDER';
export const KEPT_TITLE = 'KEPT';

/** Longer rows are hard to follow, however wide the terminal is. */
const MAX_WIDTH = 100;

/** One line for each backup, for a pipe. */
export function formatBackupLines({ titles, rows, notes }: BackupTable, now: Date): readonly string[] {
  if (rows.length === 0) return notes;

  const lines = rows.map(({ id, times, cells }) => [
    id,
    ...(times === undefined ? ['-', '-'] : [times.slot, formatTimeAgo(times.sealedAt, now)]),
    ...cells.map(({ text }) => text),
  ]);
  return [...formatTable([['BACKUP', 'SCHEDULED', 'FINISHED', ...titles], ...lines]), '', ...notes];
}

/** For a terminal, with one time for each backup. */
export function layOutBackupTable({ titles, rows, notes }: BackupTable, columns: number): TerminalLine[] {
  const width = Math.min(columns, MAX_WIDTH);
  const footer = wrapLines(notes, width);
  if (rows.length === 0) return footer;

  const table = {
    header: ['BACKUP', 'FINISHED (UTC)', ...titles.map((title) => (title === ORDER_TITLE ? 'STATE' : title))],
    rows: rows.map(({ id, times, cells }) => [{ text: id }, { text: formatMinute(times?.sealedAt) }, ...cells]),
    endsWithProse: titles.at(-1) === KEPT_TITLE,
  };
  return [...layOutTable(table, width), '', ...footer];
}

const formatMinute = (instant: string | undefined): string =>
  instant === undefined ? '-' : new Date(instant).toISOString().slice(0, 16).replace('T', ' ');
