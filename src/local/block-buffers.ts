/** Large enough that the cost of the system call does not matter. */
const BLOCK = 1024 * 1024;
const MOST_SPARE = 16;
const spare: Buffer[] = [];

/** Lends a buffer of 1 MiB, and reuses it afterwards: a new one for each file costs much garbage collection. */
export async function withBlock<T>(work: (block: Buffer) => Promise<T>): Promise<T> {
  const block = spare.pop() ?? Buffer.allocUnsafeSlow(BLOCK);
  try {
    return await work(block);
  } finally {
    if (spare.length < MOST_SPARE) spare.push(block);
  }
}
