import { pipeline } from 'node:stream/promises';
import { defineError, LedgerholdError } from '#core/errors.ts';
import { startProgram } from '../process/program.ts';
import { CompressionDamaged } from '../system/file-errors.ts';

export const Bzip2Missing = defineError('Bzip2Missing', 'usage', (why: string) => [
  `the program \`bzip2\` cannot be started: ${why}`,
  'Install `bzip2`, or unpack the file where it is installed.',
]);

const EXIT_NOT_FOUND = 127;

/** Decompresses a stream with the program `bzip2`. Fails with `CompressionDamaged`, also if other bytes follow. */
export async function* decompressBzip2(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const bzip2 = startProgram({ argv: ['bzip2', '-dc'], environment: process.env });
  // Pipe errors are ignored: if bzip2 exits early, its exit status gives the reason.
  const inputDone = pipeline(source, bzip2.stdin).then(
    () => undefined,
    (error: unknown) => (error instanceof LedgerholdError ? error : undefined),
  );
  try {
    for await (const chunk of bzip2.stdout) yield chunk as Buffer;
    const { status, stderr } = await bzip2.ended;
    const failed = await inputDone;
    if (failed !== undefined) throw failed;
    if (status === EXIT_NOT_FOUND) throw new Bzip2Missing(stderr);
    // On trailing bytes bzip2 only prints a warning, so any output on stderr counts as damage.
    if (status !== 0 || stderr !== '') throw new CompressionDamaged(`bzip2: ${stderr.replaceAll(/\s+/g, ' ')}`);
  } finally {
    await bzip2.stop();
  }
}
