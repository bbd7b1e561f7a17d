/** Buffer size, large enough that the system call overhead per block is negligible. */
export const BLOCK_BYTES = 1024 * 1024;
const MAX_SPARE_BUFFERS = 16;
const spare: Buffer[] = [];

/** Lends a buffer of 1 MiB, and reuses it afterwards: a new one for each file costs much garbage collection. */
export async function withPooledBuffer<T>(work: (block: Buffer) => Promise<T>): Promise<T> {
  const block = spare.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES);
  try {
    return await work(block);
  } finally {
    if (spare.length < MAX_SPARE_BUFFERS) spare.push(block);
  }
}
