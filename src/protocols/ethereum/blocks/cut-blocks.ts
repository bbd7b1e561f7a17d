import { blockCutter } from './cutter.ts';

/** Splits a stream into blocks. Each is a copy that the reader may keep. Fails with `ChainFileDamaged`. */
export async function* cutBlocks(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let ready: Uint8Array[] = [];
  const cutter = blockCutter((bytes, at, end) => ready.push(bytes.slice(at, end)));
  for await (const piece of source) {
    cutter.push(piece);
    yield* ready;
    ready = [];
  }
  cutter.end();
}
