import {
  FACT_ROWS_LIMIT,
  type FactAnswer,
  type FactQuery,
  type FactRow,
  type Facts,
} from '../../../core/sets/facts.ts';
import { UnsupportedDump } from '../errors.ts';
import { type Slice, textOfBytes } from './copy-text.ts';
import { everyRow, type KeptRows, largestRows } from './kept-rows.ts';
import { type TableShape, tableKey } from './table-shape.ts';

/** Tables in a dump, as far as the queries need them. */
interface DumpedTables {
  readonly shapes: readonly TableShape[];
  /** For each partition's key, the key of its parent table. */
  readonly parents: ReadonlyMap<string, string>;
}

/** Receives some columns of one table's rows, by column number. The values are valid only during the call. */
export interface RowSink {
  readonly wanted: readonly number[];
  row(values: readonly Slice[]): void;
}

export interface FactFolds {
  /** Call it for each table whose rows are in the dump, even if it has none. */
  present(key: string): void;
  /**
   * Returns the receiver for a table's rows; undefined if no query needs them. Then `columns` is not called. Default: all
   * columns that the table declares.
   */
  sink(key: string, columns?: () => readonly string[]): RowSink | undefined;
  /** Throws `UnsupportedDump` if the dump lacks rows that a query needs. */
  facts(): Facts;
}

/** One query to one table, with its partitions. */
interface Fold {
  readonly query: FactQuery;
  readonly shape: TableShape;
  /** Keys of the tables that the rows come from. */
  readonly sources: readonly string[];
  readonly asked: readonly string[];
  readonly rows: KeptRows;
}

/** Answers queries while a dump's rows pass. Keeps at most `FACT_ROWS_LIMIT` rows for each table. */
export function foldFacts(queries: readonly FactQuery[], dumped: DumpedTables): FactFolds {
  const folds = dumped.shapes.flatMap((shape) =>
    queries.filter((query) => query.table === shape.table).map((query) => newFold(query, shape, dumped)),
  );
  const present = new Set<string>();
  const declared = (key: string) =>
    dumped.shapes.find(({ schema, table }) => tableKey(schema, table) === key)?.declared ?? [];
  return {
    present: (key) => void present.add(key),
    sink(key, columns = () => declared(key)) {
      const fed = folds.filter((fold) => takesRowsFor(fold, key) && missing(fold) === undefined);
      return fed.length === 0 ? undefined : sinkFor(fed, columns());
    },
    facts() {
      const answered = folds.map((fold) => ({ query: fold.query, answer: answer(fold, present) }));
      const answersTo = (query: FactQuery) => answered.filter((one) => one.query === query).map((one) => one.answer);
      return Object.fromEntries(
        queries.map((query) => [query.as ?? query.table, boundedAnswers(answersTo(query))] as const),
      );
    },
  };
}

function newFold(query: FactQuery, shape: TableShape, { shapes, parents }: DumpedTables): Fold {
  const own = tableKey(shape.schema, shape.table);
  const isPart = (key: string | undefined): boolean => key === own || (key !== undefined && isPart(parents.get(key)));
  const leaves = shapes.filter(({ partitioned }) => !partitioned).map(({ schema, table }) => tableKey(schema, table));
  const rows = query.max === undefined ? everyRow() : largestRows(shape.integers.has(query.max));
  return { query, shape, sources: leaves.filter(isPart), asked: askedColumns(query), rows };
}

/** With `--load-via-partition-root`, the rows of partitions are addressed to their table. */
const takesRowsFor = ({ sources, shape }: Fold, key: string): boolean =>
  sources.includes(key) || key === tableKey(shape.schema, shape.table);

/** The columns of a query's answer, in order. */
export const askedColumns = ({ columns, max }: FactQuery): readonly string[] =>
  max === undefined ? columns : [...columns, max];

const missing = ({ asked, shape }: Fold): string | undefined => asked.find((name) => !shape.columns.includes(name));

function sinkFor(folds: readonly Fold[], columns: readonly string[]): RowSink {
  const fed = folds.map((fold) => ({ fold, places: fold.asked.map((name) => placeOf(name, columns, fold.shape)) }));
  return {
    wanted: [...new Set(fed.flatMap(({ places }) => places))].sort((a, b) => a - b),
    row(values) {
      for (const { fold, places } of fed) fold.rows.add(values, places);
    },
  };
}

function placeOf(name: string, columns: readonly string[], { schema, table }: TableShape): number {
  const place = columns.indexOf(name);
  if (place === -1) throw new UnsupportedDump(`it lacks column ${name} of ${schema}.${table}`);
  return place;
}

/** Most schemas that may have a table. With more, it is unclear which one counts. */
const SCHEMAS_LIMIT = 32;

/** Sorts the answers, so that both readers give the same order. */
export function boundedAnswers(answers: FactAnswer[]): FactAnswer[] {
  if (answers.length > SCHEMAS_LIMIT) return [{ schema: '*', status: 'too-many-rows' }];
  return answers.sort((a, b) => (a.schema < b.schema ? -1 : 1));
}

function answer(fold: Fold, present: ReadonlySet<string>): FactAnswer {
  const { schema, table } = fold.shape;
  const column = missing(fold);
  if (column !== undefined) return { schema, status: 'no-such-column', column };
  if (!fold.sources.every((key) => present.has(key))) {
    throw new UnsupportedDump(`it lacks the rows of ${schema}.${table}`);
  }
  return rowsAnswer(schema, fold.asked, fold.rows.values().map(asText));
}

const asText = (values: readonly (string | null)[]) =>
  values.map((value) => (value === null ? null : textOfBytes(value)));

/** Sorts the rows, so that both readers give the same order. */
export function rowsAnswer(
  schema: string,
  names: readonly string[],
  rows: readonly (readonly (string | null)[])[],
): FactAnswer {
  if (rows.length > FACT_ROWS_LIMIT) return { schema, status: 'too-many-rows' };
  const sorted = rows.map((values) => ({ values, by: JSON.stringify(values) })).sort((a, b) => (a.by < b.by ? -1 : 1));
  const named = sorted.map(
    ({ values }): FactRow => Object.fromEntries(names.map((name, place) => [name, values[place] ?? null])),
  );
  return { schema, status: 'rows', rows: named };
}
