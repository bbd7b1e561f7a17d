import { type OnRead, openDecompressed } from '../../compression/decompressed-file.ts';
import { freeChunksAfterUse } from '../../streams/chunks.ts';

/** Streams a file, decompressed if needed. Each chunk is freed when the next one is requested. */
export async function* readDecompressedFile(
  path: string,
  onRead: OnRead = () => undefined,
): AsyncGenerator<Uint8Array, void> {
  const { compression, bytes } = await openDecompressed(path);
  // Without compression, all chunks share one buffer, which must not be freed.
  yield* compression === 'none' ? bytes(onRead) : freeChunksAfterUse(bytes(onRead));
}
