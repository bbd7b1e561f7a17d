import { freeBuffer } from '#io/streams/chunks.ts';

const BLOCK_LENGTH = 2 ** 16;

/** Millions of numbers in 8 bytes each, outside the JavaScript heap. Growing copies nothing. */
export class NumberList {
  readonly #blocks: Float64Array[] = [];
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
    const all = new Float64Array(this.length);
    for (const [index, block] of this.#blocks.entries()) {
      all.set(block.subarray(0, this.length - index * BLOCK_LENGTH), index * BLOCK_LENGTH);
    }
    this.clear();
    return all.sort();
  }

  clear(): void {
    for (const block of this.#blocks.splice(0)) freeBuffer(block.buffer);
    this.length = 0;
  }
}

/** The first index in ascending values whose value is not below `wanted`, or their number. */
export function findLowerBound(sorted: Float64Array, wanted: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? 0) < wanted) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function countInSorted(sorted: Float64Array, wanted: number): number {
  const first = findLowerBound(sorted, wanted);
  let end = first;
  while (sorted[end] === wanted) end += 1;
  return end - first;
}
