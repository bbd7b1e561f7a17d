import { FACT_ROWS_LIMIT } from '../../../core/sets/facts.ts';
import { type Slice, sliceOf, valueIn } from './copy-text.ts';

/** The rows of a table that answer a query. Keeps at most one more than `FACT_ROWS_LIMIT`, which shows that there are more. */
export interface KeptRows {
  /** `places`: the columns of the answer, in order. */
  add(values: readonly Slice[], places: readonly number[]): void;
  values(): (string | null)[][];
}

const NULL = sliceOf('\\N');

/** Keeps every row, also equal ones. */
export function everyRow(): KeptRows {
  const rows: (string | null)[][] = [];
  return {
    add(values, places) {
      if (rows.length <= FACT_ROWS_LIMIT) rows.push(places.map((place) => valueIn(values[place] ?? NULL)));
    },
    values: () => rows,
  };
}

/** Rows with the same values in all columns but the last. */
interface Group {
  readonly same: readonly Slice[];
  /** The largest value of the last column, in bytes of its own. */
  readonly largest: Slice;
}

/** Keeps the row with the largest value of the last column, for each combination of the others. */
export function largestRows(isInteger: boolean): KeptRows {
  const isLarger = isInteger ? isLargerInteger : isLargerText;
  const groups = new Map<string, Group>();
  /** Most rows belong to the same group as the one before. */
  let last: Group | undefined;
  const groupOf = (same: readonly Slice[]): Group => {
    const key = same.map(({ bytes, start, end }) => bytes.toString('latin1', start, end)).join('\t');
    const group = groups.get(key) ?? { same: same.map(kept), largest: kept(NULL) };
    groups.set(key, group);
    return group;
  };
  return {
    add(values, places) {
      if (groups.size > FACT_ROWS_LIMIT) return;
      if (last === undefined || !isOf(last, values, places)) {
        last = groupOf(places.slice(0, -1).map((place) => values[place] ?? NULL));
      }
      const value = values[places[places.length - 1] ?? -1] ?? NULL;
      if (!isSame(value, NULL) && (isSame(last.largest, NULL) || isLarger(value, last.largest))) {
        replace(last.largest, value);
      }
    },
    values: () => [...groups.values()].map(({ same, largest }) => [...same, largest].map(valueIn)),
  };
}

function isOf({ same }: Group, values: readonly Slice[], places: readonly number[]): boolean {
  for (let index = 0; index < same.length; index += 1) {
    if (!isSame(same[index] ?? NULL, values[places[index] ?? -1] ?? NULL)) return false;
  }
  return true;
}

const kept = (value: Slice): Slice => {
  const own = sliceOf('');
  replace(own, value);
  return own;
};

/** Copies a value into the bytes of another one. Short values are copied faster here than by `copy`. */
function replace(old: Slice, { bytes, start, end }: Slice): void {
  const length = end - start;
  if (length > old.bytes.length) old.bytes = Buffer.alloc(2 * length);
  for (let index = 0; index < length; index += 1) old.bytes[index] = bytes[start + index] ?? 0;
  old.end = length;
}

function isSame(a: Slice, b: Slice): boolean {
  const length = a.end - a.start;
  if (length !== b.end - b.start) return false;
  for (let index = 0; index < length; index += 1) {
    if (a.bytes[a.start + index] !== b.bytes[b.start + index]) return false;
  }
  return true;
}

const isLargerText = (a: Slice, b: Slice): boolean => (valueIn(a) ?? '') > (valueIn(b) ?? '');

const MINUS = 45;

/** Compares digits, because this runs for each row. */
function isLargerInteger(a: Slice, b: Slice): boolean {
  if (a.bytes[a.start] === MINUS || b.bytes[b.start] === MINUS)
    return BigInt(valueIn(a) ?? 0) > BigInt(valueIn(b) ?? 0);
  const length = a.end - a.start;
  if (length !== b.end - b.start) return length > b.end - b.start;
  for (let index = 0; index < length; index += 1) {
    const difference = (a.bytes[a.start + index] ?? 0) - (b.bytes[b.start + index] ?? 0);
    if (difference !== 0) return difference > 0;
  }
  return false;
}
