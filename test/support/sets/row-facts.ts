import type { QueryFacts } from '#core/ports.ts';
import type { FactAnswer, FactQuery, FactRow } from '#core/sets/facts.ts';

/** A database as rows, by table. */
export type Tables = Readonly<Record<string, readonly FactRow[]>>;

/** Answers fact queries from rows in memory. `max` must be a column of integers. */
export const queryRows =
  (read: () => Tables): QueryFacts =>
  async (queries) =>
    Object.fromEntries(queries.map((query) => [query.as ?? query.table, answer(read()[query.table], query)]));

function answer(all: readonly FactRow[] | undefined, { columns, max, where = {} }: FactQuery): FactAnswer[] {
  if (all === undefined) return [];

  const pick = (row: FactRow, names: readonly string[]) =>
    Object.fromEntries(names.map((name) => [name, row[name] ?? null]));
  const matching = all.filter((row) =>
    Object.entries(where).every(([name, values]) => values.includes(row[name] ?? '')),
  );
  if (max === undefined) return [{ schema: 'public', status: 'rows', rows: matching.map((row) => pick(row, columns)) }];

  const groups = Map.groupBy(matching, (row) => JSON.stringify(pick(row, columns)));
  const rows = [...groups.values()].map((group) => {
    const largest = group.reduce((one, other) => (BigInt(other[max] ?? 0) > BigInt(one[max] ?? 0) ? other : one));
    return pick(largest, [...columns, max]);
  });
  return [{ schema: 'public', status: 'rows', rows }];
}
