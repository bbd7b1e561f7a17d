/** The bytes that streams have delivered, and how long their consumers have waited for them. */
export interface Waits {
  bytes: number;
  waitedSeconds: number;
}

export const readSeconds = (): number => performance.now() / 1000;

/** Passes a stream on, and adds to `waits`, which several streams may share. */
export async function* measureWaits(stream: AsyncIterable<Uint8Array>, waits: Waits): AsyncGenerator<Uint8Array, void> {
  let requestedAt = readSeconds();

  for await (const chunk of stream) {
    waits.waitedSeconds += readSeconds() - requestedAt;
    waits.bytes += chunk.length;
    yield chunk;
    requestedAt = readSeconds();
  }
  waits.waitedSeconds += readSeconds() - requestedAt;
}
