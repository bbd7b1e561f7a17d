/**
 * Facts are rows from a ledger's database. They are read with SQL in the snapshot of a dump, or from the dump's own
 * bytes. Both give the same form, so that the results can be compared.
 */

/** A question to a table in all schemas that have it (at most 32). The name has no schema. */
export interface FactQuery {
  readonly table: string;
  /** Name of the answer in `Facts`; default: `table`. Needed for two questions to one table. */
  readonly as?: string;
  /** Columns to return, as text. */
  readonly columns: readonly string[];
  /**
   * With `max`: one row for each combination of `columns`, with the largest value of column `max` (bigint, or text
   * compared as text). Without it: every row, at most `FACT_ROWS_LIMIT`.
   */
  readonly max?: string;
}

/** Values in PostgreSQL's text format; null is SQL NULL. */
export type FactRow = Readonly<Record<string, string | null>>;

/** One schema's answer to one question. */
export type FactAnswer =
  | { readonly schema: string; readonly status: 'rows'; readonly rows: readonly FactRow[] }
  | { readonly schema: string; readonly status: 'no-such-column'; readonly column: string }
  | { readonly schema: string; readonly status: 'too-many-rows' };

/** Answers by `FactQuery.as` or `table`. An empty list means that no schema has the table. */
export type Facts = Readonly<Record<string, readonly FactAnswer[]>>;

/** Most rows for a question without `max`. For more, the answer is `too-many-rows`. */
export const FACT_ROWS_LIMIT = 1000;
