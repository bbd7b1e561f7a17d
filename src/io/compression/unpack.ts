import type { Writable } from 'node:stream';
import { defineError } from '#core/errors.ts';
import { startProgram } from '../process/program.ts';

/** `tar` could not write all files. */
export const NotUnpacked = defineError('NotUnpacked', 'external', (folder: string, why: string) => [
  `the archive cannot be unpacked into ${folder}: ${why}`,
  'Make room or install `tar`, then run this again. Or write the archive itself: `--to FILE.tar`.',
]);

/** Unpacks a tar archive into an existing folder. Rejects with `NotUnpacked`, or with the error of `archive`. */
export async function unpackTar(
  archive: AsyncIterable<Uint8Array>,
  folder: string,
  environment: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<void> {
  const tar = startProgram({ argv: ['tar', '-xf', '-', '-C', folder], environment });
  const stop = () => void tar.stop();
  signal.addEventListener('abort', stop, { once: true });
  try {
    const pipeError = await writeAll(archive, tar.stdin, signal);
    const { status, signal: killed, stderr } = await tar.ended;
    signal.throwIfAborted();
    if (status !== 0) throw new NotUnpacked(folder, stderr.trim() || `tar exited with ${killed ?? status}`);
    if (pipeError !== undefined) throw pipeError;
  } finally {
    signal.removeEventListener('abort', stop);
    await tar.stop();
  }
}

/**
 * Retains no chunk, so the source may reuse it. A closed pipe means that `tar` exited early. Its exit status gives the
 * better reason, so that error is returned.
 */
async function writeAll(
  archive: AsyncIterable<Uint8Array>,
  pipe: Writable,
  signal: AbortSignal,
): Promise<Error | undefined> {
  pipe.on('error', () => {});
  for await (const bytes of archive) {
    signal.throwIfAborted();
    const error = await new Promise<Error | null | undefined>((resolve) => pipe.write(bytes, resolve));
    if (error) return error;
  }
  pipe.end();
  return undefined;
}
