import { pipeline } from 'node:stream/promises';
import { defineError } from '../../core/errors.ts';
import { startProgram } from '../postgres/program.ts';

/** `tar` could not write all files. */
export const NotUnpacked = defineError('NotUnpacked', 'external', (folder: string, why: string) => [
  `the archive cannot be unpacked into ${folder}: ${why}`,
  'Make room or install `tar`, then run this again. Or write the archive itself: `--to FILE.tar`.',
]);

/** Unpacks a tar archive into a folder that exists. Rejects with `NotUnpacked`, or as `archive` does. */
export async function unpackTar(
  archive: AsyncIterable<Uint8Array>,
  folder: string,
  environment: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<void> {
  const tar = startProgram({ words: ['tar', '-xf', '-', '-C', folder], environment });
  try {
    const fed = await pipeline(archive, tar.stdin, { signal }).then(() => undefined, orClosed);
    const { status, signal: killed, said } = await tar.ended;
    if (status !== 0) throw new NotUnpacked(folder, said.trim() || `tar ended with ${killed ?? status}`);
    if (fed !== undefined) throw fed;
  } finally {
    await tar.stop();
  }
}

/** If `tar` ends early, its status says why. */
function orClosed(error: NodeJS.ErrnoException): Error {
  if (error.code === 'EPIPE' || error.code === 'ERR_STREAM_PREMATURE_CLOSE') return error;
  throw error;
}
