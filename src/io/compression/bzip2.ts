import { pipeline } from 'node:stream/promises';
import { defineError, LedgerholdError } from '../../core/errors.ts';
import { CompressionDamaged } from '../file-errors.ts';
import { startProgram } from '../postgres/program.ts';

export const Bzip2Missing = defineError('Bzip2Missing', 'usage', (why: string) => [
  `the program \`bzip2\` cannot be started: ${why}`,
  'Install `bzip2`, or unpack the file where it is installed.',
]);

const MISSING = 127;

/** Decompresses a stream with the program `bzip2`. Fails with `CompressionDamaged`, also if other bytes follow. */
export async function* bunzipped(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const bzip2 = startProgram({ words: ['bzip2', '-dc'], environment: process.env });
  // If the program ends early, its status says why.
  const fed = pipeline(source, bzip2.stdin).then(
    () => undefined,
    (error: unknown) => (error instanceof LedgerholdError ? error : undefined),
  );
  try {
    for await (const piece of bzip2.stdout) yield piece as Buffer;
    const { status, said } = await bzip2.ended;
    const failed = await fed;
    if (failed !== undefined) throw failed;
    if (status === MISSING) throw new Bzip2Missing(said);
    // It only warns of bytes that follow.
    if (status !== 0 || said !== '') throw new CompressionDamaged(`bzip2: ${said.replaceAll(/\s+/g, ' ')}`);
  } finally {
    await bzip2.stop();
  }
}
