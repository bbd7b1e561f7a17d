import { freeing } from '../../chunks.ts';
import { type OnRead, openDecompressed } from '../../decompressed-file.ts';

/** The bytes of a file, decompressed if needed. A piece is valid until the next one is asked for: then it is freed. */
export async function* fileBytes(path: string, onRead: OnRead = () => undefined): AsyncGenerator<Uint8Array, void> {
  const { compression, bytes } = await openDecompressed(path);
  // Without compression, all pieces have the same buffer.
  yield* compression === 'none' ? bytes(onRead) : freeing(bytes(onRead));
}
