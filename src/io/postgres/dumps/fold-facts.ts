import { FACT_ROWS_LIMIT, type FactAnswer, type FactQuery, type FactRow, type Facts } from '#core/sets/facts.ts';
import { UnsupportedDump } from '../errors.ts';
import { decodeNullableByteString, type Slice, unescapeCopySlice } from './copy-text.ts';
import { createAllRowsCollector, createMaxPerGroupCollector, type RowCollector } from './row-collectors.ts';
import { type TableShape, toTableKey } from './table-shape.ts';

/** Tables in a dump, as far as the queries need them. */
interface DumpedTables {
  readonly shapes: readonly TableShape[];
  /** For each partition's key, the key of its parent table. */
  readonly parents: ReadonlyMap<string, string>;
}

/** Receives some columns of one table's rows, by column number. The values are valid only during the call. */
export interface RowSink {
  readonly wanted: readonly number[];
  addRow(values: readonly Slice[]): void;
}

export interface FactCollector {
  /** Call it for each table whose rows are in the dump, even if it has none. */
  markPresent(tableKey: string): void;
  /**
   * Returns the sink for a table's rows, or undefined, without calling `columns`, if no query needs them. `columns`
   * defaults to all columns that the table declares.
   */
  createSink(tableKey: string, columns?: () => readonly string[]): RowSink | undefined;
  /** Throws `UnsupportedDump` if the dump lacks rows that a query needs. */
  getFacts(): Facts;
}

/** The state of one query on one table, including its partitions. */
interface TableQueryState {
  readonly query: FactQuery;
  readonly shape: TableShape;
  /** Keys (schema and name) of the tables that hold the rows: the table itself, or its leaf partitions. */
  readonly sources: readonly string[];
  readonly rows: RowCollector;
}

/** Answers queries while a dump's rows stream by. Retains at most `FACT_ROWS_LIMIT` rows for each table. */
export function createFactCollector(queries: readonly FactQuery[], dumped: DumpedTables): FactCollector {
  const folds = dumped.shapes.flatMap((shape) =>
    queries.filter((query) => query.table === shape.table).map((query) => createTableQueryState(query, shape, dumped)),
  );
  const present = new Set<string>();
  const getDeclaredColumns = (tableKey: string) =>
    dumped.shapes.find(({ schema, table }) => toTableKey(schema, table) === tableKey)?.declared ?? [];
  return {
    markPresent: (tableKey) => void present.add(tableKey),
    createSink(tableKey, columns = () => getDeclaredColumns(tableKey)) {
      const fed = folds.filter((fold) => acceptsTableRows(fold, tableKey) && findMissingColumn(fold) === undefined);
      return fed.length === 0 ? undefined : createSinkForTableQueries(fed, columns());
    },
    getFacts() {
      const answered = folds.map((fold) => ({ query: fold.query, answer: buildTableQueryAnswer(fold, present) }));
      const getAnswers = (query: FactQuery) => answered.filter((one) => one.query === query).map((one) => one.answer);
      return Object.fromEntries(
        queries.map((query) => [query.as ?? query.table, sortAnswers(getAnswers(query))] as const),
      );
    },
  };
}

function createTableQueryState(
  query: FactQuery,
  shape: TableShape,
  { shapes, parents }: DumpedTables,
): TableQueryState {
  const ownKey = toTableKey(shape.schema, shape.table);
  const isSameTableOrPartition = (tableKey: string | undefined): boolean =>
    tableKey === ownKey || (tableKey !== undefined && isSameTableOrPartition(parents.get(tableKey)));
  const leaves = shapes.filter(({ partitioned }) => !partitioned).map(({ schema, table }) => toTableKey(schema, table));
  const rows =
    query.max === undefined ? createAllRowsCollector() : createMaxPerGroupCollector(shape.integers.has(query.max));
  return { query, shape, sources: leaves.filter(isSameTableOrPartition), rows };
}

/** With `--load-via-partition-root`, the rows of partitions are loaded through their parent table. */
const acceptsTableRows = ({ sources, shape }: TableQueryState, tableKey: string): boolean =>
  sources.includes(tableKey) || tableKey === toTableKey(shape.schema, shape.table);

/** The columns of a query's answer, in order. */
export const getQueriedColumns = ({ columns, max }: FactQuery): readonly string[] =>
  max === undefined ? columns : [...columns, max];

/** The columns that a table must have to answer a query. */
export const getNeededColumns = (query: FactQuery): readonly string[] => [
  ...getQueriedColumns(query),
  ...Object.keys(query.where ?? {}),
];

const findMissingColumn = ({ query, shape }: TableQueryState): string | undefined =>
  getNeededColumns(query).find((name) => !shape.columns.includes(name));

function createSinkForTableQueries(queryStates: readonly TableQueryState[], columns: readonly string[]): RowSink {
  const fed = queryStates.map((fold) => ({
    fold,
    indexes: getQueriedColumns(fold.query).map((name) => requireColumnIndex(name, columns, fold.shape)),
    conditions: Object.entries(fold.query.where ?? {}).map(([name, allowed]) => ({
      index: requireColumnIndex(name, columns, fold.shape),
      allowed: new Set<string | null | undefined>(allowed.map((value) => Buffer.from(value).toString('latin1'))),
    })),
  }));
  return {
    wanted: [
      ...new Set(fed.flatMap(({ indexes, conditions }) => [...indexes, ...conditions.map(({ index }) => index)])),
    ].sort((a, b) => a - b),
    addRow(values) {
      for (const { fold, indexes, conditions } of fed) {
        if (conditions.every(({ index, allowed }) => allowed.has(values[index] && unescapeCopySlice(values[index]))))
          fold.rows.add(values, indexes);
      }
    },
  };
}

function requireColumnIndex(name: string, columns: readonly string[], { schema, table }: TableShape): number {
  const index = columns.indexOf(name);
  if (index === -1) throw new UnsupportedDump(`it lacks column ${name} of ${schema}.${table}`);
  return index;
}

/** Maximum number of schemas with a table of the queried name. With more, it is unclear which one counts. */
const MAX_SCHEMAS = 32;

/** Sorts the answers by schema, so that a dump and a live database give the same order. */
export function sortAnswers(answers: FactAnswer[]): FactAnswer[] {
  if (answers.length > MAX_SCHEMAS) return [{ schema: '*', status: 'too-many-rows' }];
  return answers.sort((a, b) => (a.schema < b.schema ? -1 : 1));
}

function buildTableQueryAnswer(
  queryState: TableQueryState,
  keysOfTablesWithDumpedRows: ReadonlySet<string>,
): FactAnswer {
  const { schema, table } = queryState.shape;
  const column = findMissingColumn(queryState);
  if (column !== undefined) return { schema, status: 'no-such-column', column };
  if (!queryState.sources.every((tableKey) => keysOfTablesWithDumpedRows.has(tableKey))) {
    throw new UnsupportedDump(`it lacks the rows of ${schema}.${table}`);
  }
  const rows = queryState.rows.getRows().map((values) => values.map(decodeNullableByteString));
  return buildSortedRowsAnswer(schema, getQueriedColumns(queryState.query), rows);
}

/** Sorts the rows, so that a dump and a live database give the same order. */
export function buildSortedRowsAnswer(
  schema: string,
  columnNames: readonly string[],
  rows: readonly (readonly (string | null)[])[],
): FactAnswer {
  if (rows.length > FACT_ROWS_LIMIT) return { schema, status: 'too-many-rows' };
  const sorted = rows.map((values) => ({ values, by: JSON.stringify(values) })).sort((a, b) => (a.by < b.by ? -1 : 1));
  const named = sorted.map(
    ({ values }): FactRow => Object.fromEntries(columnNames.map((name, index) => [name, values[index] ?? null])),
  );
  return { schema, status: 'rows', rows: named };
}
