import { FACT_ROWS_LIMIT } from '#core/sets/facts.ts';
import { cloneSlice, type Slice, toSlice, unescapeCopySlice } from './copy-text.ts';

/** Collects the rows that answer a query. Stops at `FACT_ROWS_LIMIT` plus one, so that an overflow is detectable. */
export interface RowCollector {
  /** The second argument lists the indexes of the answer's columns in `values`, in order. */
  add(values: readonly Slice[], indexes: readonly number[]): void;
  getRows(): (string | null)[][];
}

const NULL = toSlice('\\N');

/** Collects every row, including duplicates. */
export function createAllRowsCollector(): RowCollector {
  const rows: (string | null)[][] = [];
  return {
    add(values, indexes) {
      if (rows.length <= FACT_ROWS_LIMIT)
        rows.push(indexes.map((columnIndex) => unescapeCopySlice(values[columnIndex] ?? NULL)));
    },
    getRows: () => rows,
  };
}

/** Rows with the same values in all columns but the last. */
interface Group {
  readonly same: readonly Slice[];
  /** A copy of the largest value of the last column. */
  readonly largest: Slice;
}

/** Keeps the row with the largest value of the last column, for each combination of the others. */
export function createMaxPerGroupCollector(isMaxColumnInteger: boolean): RowCollector {
  const isLarger = isMaxColumnInteger ? isLargerInteger : isLargerText;
  const groups = new Map<string, Group>();
  /** The previous row's group, cached because most rows belong to the same one. */
  let last: Group | undefined;
  const getOrCreateGroup = (groupByValues: readonly Slice[]): Group => {
    const key = groupByValues.map(({ bytes, start, end }) => bytes.toString('latin1', start, end)).join('\t');
    return groups.getOrInsertComputed(key, () => ({ same: groupByValues.map(cloneSlice), largest: cloneSlice(NULL) }));
  };
  return {
    add(values, indexes) {
      if (groups.size > FACT_ROWS_LIMIT) return;
      if (last === undefined || !matchesGroup(last, values, indexes)) {
        last = getOrCreateGroup(indexes.slice(0, -1).map((columnIndex) => values[columnIndex] ?? NULL));
      }
      const value = values[indexes[indexes.length - 1] ?? -1] ?? NULL;
      if (!isSameSlice(value, NULL) && (isSameSlice(last.largest, NULL) || isLarger(value, last.largest))) {
        overwriteSlice(last.largest, value);
      }
    },
    getRows: () => [...groups.values()].map(({ same, largest }) => [...same, largest].map(unescapeCopySlice)),
  };
}

function matchesGroup({ same }: Group, values: readonly Slice[], answerColumnIndexes: readonly number[]): boolean {
  for (let index = 0; index < same.length; index += 1) {
    if (!isSameSlice(same[index] ?? NULL, values[answerColumnIndexes[index] ?? -1] ?? NULL)) return false;
  }
  return true;
}

/** Copies a value into the buffer of `target`. For short values this loop is faster than `Buffer.copy`. */
function overwriteSlice(target: Slice, { bytes, start, end }: Slice): void {
  const length = end - start;
  if (length > target.bytes.length) target.bytes = Buffer.alloc(2 * length);
  for (let index = 0; index < length; index += 1) target.bytes[index] = bytes[start + index] ?? 0;
  target.end = length;
}

function isSameSlice(a: Slice, b: Slice): boolean {
  const length = a.end - a.start;
  if (length !== b.end - b.start) return false;
  for (let index = 0; index < length; index += 1) {
    if (a.bytes[a.start + index] !== b.bytes[b.start + index]) return false;
  }
  return true;
}

const isLargerText = (a: Slice, b: Slice): boolean => (unescapeCopySlice(a) ?? '') > (unescapeCopySlice(b) ?? '');

const MINUS = 45;

/** Compares the digits without parsing the numbers, because this runs for each row. */
function isLargerInteger(a: Slice, b: Slice): boolean {
  const isNegative = a.bytes[a.start] === MINUS;
  if (isNegative !== (b.bytes[b.start] === MINUS)) return !isNegative;
  return isNegative ? hasLargerDigits(b, a) : hasLargerDigits(a, b);
}

function hasLargerDigits(a: Slice, b: Slice): boolean {
  const length = a.end - a.start;
  if (length !== b.end - b.start) return length > b.end - b.start;
  for (let index = 0; index < length; index += 1) {
    const difference = (a.bytes[a.start + index] ?? 0) - (b.bytes[b.start + index] ?? 0);
    if (difference !== 0) return difference > 0;
  }
  return false;
}
