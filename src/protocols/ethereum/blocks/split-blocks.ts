import { createBlockSplitter } from './splitter.ts';

/** Splits a stream into blocks. Each block is a copy that the consumer may keep. Throws `ChainFileDamaged`. */
export async function* splitBlocks(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let ready: Uint8Array[] = [];
  const splitter = createBlockSplitter((bytes, at, end) => ready.push(new Uint8Array(bytes.subarray(at, end))));
  for await (const chunk of source) {
    splitter.push(chunk);
    yield* ready;
    ready = [];
  }
  splitter.end();
}
