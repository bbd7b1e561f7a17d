import type { Comparison } from '#core/sets/positions.ts';
import { formatCounterValue } from '#core/text/format-counter.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';

export { formatSeconds };

/** A measured time: `320 ms`, `1.4 s`, `3 min 20 s`. */
export function formatMilliseconds(milliseconds: number): string {
  return milliseconds < 1000 || milliseconds >= 59_950
    ? formatSeconds(milliseconds / 1000)
    : `${(milliseconds / 1000).toFixed(1)} s`;
}

/** `watchOnly` as `watch-only`. */
export const toKebabCase = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Aligned columns, with two spaces between them. */
export function formatTable(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [column, cell] of row.entries()) widths[column] = Math.max(widths[column] ?? 0, cell.length);
  }
  return rows.map((row) =>
    row.map((cell, column) => (column === row.length - 1 ? cell : cell.padEnd(widths[column] ?? 0))).join('  '),
  );
}

/** `3 h 5 min ago`. */
export function formatTimeAgo(instant: string, now: Date): string {
  const seconds = (now.getTime() - Date.parse(instant)) / 1000;
  return seconds < 0 ? `${formatSeconds(-seconds)} ahead of this clock` : `${formatSeconds(Math.floor(seconds))} ago`;
}

/** Formats two compared positions, such as `app-behind-participant: validator-app 66 ≤ participant 70`. */
export function formatComparison({ law, scope, lower, upper, unit }: Comparison): string {
  const on = scope === undefined ? '' : ` on ${scope}`;
  const [below, above] = [lower, upper].map(
    ({ component, value }) => `${component} ${formatCounterValue(value, unit)}`,
  );
  return `${law}: ${below} ≤ ${above}${on}`;
}
