import { open, stat } from 'node:fs/promises';
import { getErrorCode } from '#core/errors.ts';
import { FileNotWritten } from '../../shared/system/new-file.ts';

/** Resolves when the reader can take more. */
export type WriteToPipe = (bytes: Uint8Array) => Promise<unknown>;

/**
 * Writes a stream into a pipe. If the reader closes it early, as `pg_restore --table` does, the rest is still read,
 * because only the end of a backup shows whether it is damaged. Rejects with `FileNotWritten`, or like the stream.
 */
export async function writeToPipe(
  write: WriteToPipe,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  let isOpen = true;
  for await (const chunk of bytes) {
    signal.throwIfAborted();
    if (isOpen) isOpen = await writeUnlessClosed(write, chunk);
  }
}

async function writeUnlessClosed(write: WriteToPipe, chunk: Uint8Array): Promise<boolean> {
  try {
    await write(chunk);
    return true;
  } catch (cause) {
    if (getErrorCode(cause) === 'EPIPE') return false;
    const remedy = 'Discard what was written. Free space on its disk, or write to another one.';
    throw new FileNotWritten('the output cannot be written completely', remedy, { cause });
  }
}

/** Whether the path is a named pipe, such as the one that a shell gives for `>(COMMAND)`. */
export const isNamedPipe = (path: string): Promise<boolean> =>
  stat(path).then(
    (found) => found.isFIFO(),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the write of a file then reports what is wrong with the path
    () => false,
  );

/** Like `writeToPipe`, for a named pipe. */
export async function writeToNamedPipe(
  path: string,
  bytes: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  await using pipe = await open(path, 'w').catch((cause: unknown) => {
    throw new FileNotWritten(`${path} cannot be written`, 'Check the permissions of the pipe.', { cause });
  });
  await writeToPipe((chunk) => pipe.writeFile(chunk), bytes, signal);
}
