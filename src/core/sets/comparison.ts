import * as z from 'zod';

/** What a restore has compared with its backup, and found equal. */
export const Comparison = z.object({
  /** Whether the ledger's positions were compared. False if they are unknown, or the backup has none. */
  positions: z.boolean(),
  /** The tables whose rows were counted in the dump and by the server. Absent, like `rows`, if none could be counted. */
  tables: z.int().min(0).optional(),
  rows: z.int().min(0).optional(),
  /** The tables or databases that were restored besides those, but whose rows could not be counted. */
  uncounted: z.array(z.string()).readonly().optional(),
});
export type Comparison = z.infer<typeof Comparison>;

export type RowCounts = Omit<Comparison, 'positions'>;

/** Adds up the counts of several databases, by component. Undefined stands for a database without a count. */
export function sumRowCounts(countsByComponent: ReadonlyMap<string, RowCounts | undefined>): RowCounts {
  let tables: number | undefined;
  let rows = 0;
  const uncounted: string[] = [];

  for (const [component, counts] of countsByComponent) {
    if (counts?.tables === undefined) {
      uncounted.push(component);
      continue;
    }
    tables = (tables ?? 0) + counts.tables;
    rows += counts.rows ?? 0;
    uncounted.push(...(counts.uncounted ?? []));
  }

  if (tables === undefined) return {};
  return uncounted.length === 0 ? { tables, rows } : { tables, rows, uncounted };
}

const MAX_NAMES = 3;

/** Such as `412 tables, 60,000 rows and all positions match`. Undefined if nothing was compared. */
export function describeComparison({ positions, tables, rows = 0, uncounted = [] }: Comparison): string | undefined {
  if (tables === undefined) return positions ? 'all positions match' : undefined;

  const tableCount = formatLargeCount(tables, 'table');
  const rowCount = formatLargeCount(rows, 'row');
  const matches = positions
    ? `${tableCount}, ${rowCount} and all positions match`
    : `${tableCount} and ${rowCount} match`;
  if (uncounted.length === 0) return matches;

  const more = uncounted.length > MAX_NAMES ? ` and ${uncounted.length - MAX_NAMES} more` : '';
  return `${matches}; the rows of ${uncounted.slice(0, MAX_NAMES).join(', ')}${more} could not be counted`;
}

/** `1 row`, `60,000 rows`. */
export const formatLargeCount = (count: number, singular: string): string =>
  `${count.toLocaleString('en-US')} ${singular}${count === 1 ? '' : 's'}`;
