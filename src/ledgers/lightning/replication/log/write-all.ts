import { writev } from 'node:fs';
import { promisify } from 'node:util';

const writevAsync = promisify(writev);

/** Writes buffers one after the other at a position, without joining them, and continues after a short write. */
export async function writeAllAt(fd: number, buffers: readonly Buffer[], position: number): Promise<void> {
  const { bytesWritten } = await writevAsync(fd, buffers, position);
  let skipped = 0;
  for (const [index, buffer] of buffers.entries()) {
    if (skipped + buffer.length > bytesWritten)
      return writeAllAt(
        fd,
        [buffer.subarray(bytesWritten - skipped), ...buffers.slice(index + 1)],
        position + bytesWritten,
      );
    skipped += buffer.length;
  }
}

export const sumLengths = (buffers: readonly Buffer[]): number => buffers.reduce((sum, { length }) => sum + length, 0);
