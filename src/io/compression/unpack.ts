import { pipeline } from 'node:stream/promises';
import { defineError } from '../../core/errors.ts';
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
  try {
    const pipeError = await pipeline(archive, tar.stdin, { signal }).then(() => undefined, rethrowUnlessPipeClosed);
    const { status, signal: killed, stderr } = await tar.ended;
    if (status !== 0) throw new NotUnpacked(folder, stderr.trim() || `tar exited with ${killed ?? status}`);
    if (pipeError !== undefined) throw pipeError;
  } finally {
    await tar.stop();
  }
}

/** A closed pipe means that `tar` exited early. Its exit status gives the better reason, so that error is returned. */
function rethrowUnlessPipeClosed(error: NodeJS.ErrnoException): Error {
  if (error.code === 'EPIPE' || error.code === 'ERR_STREAM_PREMATURE_CLOSE') return error;
  throw error;
}
