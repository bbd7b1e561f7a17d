const BLOCK_LENGTH = 2 ** 16;

/** Millions of numbers in 8 bytes each, outside the JavaScript heap. Growing copies nothing. */
export class NumberList {
  #blocks: Float64Array[] = [];
  length = 0;

  push(value: number): void {
    const block = (this.#blocks[Math.floor(this.length / BLOCK_LENGTH)] ??= new Float64Array(BLOCK_LENGTH));
    block[this.length % BLOCK_LENGTH] = value;
    this.length += 1;
  }

  get(index: number): number {
    return this.#blocks[Math.floor(index / BLOCK_LENGTH)]?.[index % BLOCK_LENGTH] ?? Number.NaN;
  }

  /** Returns the numbers in ascending order, and empties the list. */
  takeSorted(): Float64Array {
    const all = new Float64Array(this.length).map((_, index) => this.get(index));
    this.#blocks = [];
    this.length = 0;
    return all.sort();
  }
}

/** The first index in ascending values whose value is not below `wanted`, or `length`. */
export function findLowerBound(length: number, getValue: (index: number) => number, wanted: number): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (getValue(middle) < wanted) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function countInSorted(sorted: Float64Array, wanted: number): number {
  const first = findLowerBound(sorted.length, (index) => sorted[index] ?? 0, wanted);
  let end = first;
  while (sorted[end] === wanted) end += 1;
  return end - first;
}
