/**
 * Facts are rows from a ledger's database. They are read with SQL in the snapshot of a dump, or from the dump's own
 * bytes. Both give the same form, so that the results can be compared.
 */

/** A query on a table, run in every schema that has it (at most 32). `table` is not schema-qualified. */
export interface FactQuery {
  readonly table: string;
  /** Key of the result in `Facts`; default: `table`. Needed for two queries on the same table. */
  readonly as?: string;
  /** Columns to return, as text. */
  readonly columns: readonly string[];
  /**
   * With `max`: one row for each combination of `columns`, with the largest value of column `max` (bigint, or text
   * compared as text). Without it: every row, at most `FACT_ROWS_LIMIT`.
   */
  readonly max?: string;
  /** Only rows that have one of these values in each of these columns. No list may be empty. */
  readonly where?: Readonly<Record<string, readonly string[]>>;
}

/** Values in PostgreSQL's text format; null is SQL NULL. */
export type FactRow = Readonly<Record<string, string | null>>;

/** The result of one query in one schema. */
export type FactAnswer =
  | { readonly schema: string; readonly status: 'rows'; readonly rows: readonly FactRow[] }
  | { readonly schema: string; readonly status: 'no-such-column'; readonly column: string }
  | { readonly schema: string; readonly status: 'too-many-rows' };

/** Query results by `FactQuery.as` or `table`. An empty list means that no schema has the table. */
export type Facts = Readonly<Record<string, readonly FactAnswer[]>>;

/** Row limit for a query without `max`. Beyond it, the result is `too-many-rows`. */
export const FACT_ROWS_LIMIT = 1000;
