import type { Waits } from '#core/sets/dump-plan.ts';

export const readSeconds = (): number => performance.now() / 1000;

/** Passes a stream on, and adds to `waits`, which several streams may share. `onChunk` may throw to fail the stream. */
export async function* measureWaits(
  stream: AsyncIterable<Uint8Array>,
  waits: Waits,
  onChunk?: () => void | Promise<void>,
): AsyncGenerator<Uint8Array, void> {
  let requestedAt = readSeconds();

  for await (const chunk of stream) {
    waits.waitedSeconds += readSeconds() - requestedAt;
    waits.bytes += chunk.length;
    await onChunk?.();
    yield chunk;
    requestedAt = readSeconds();
  }
  waits.waitedSeconds += readSeconds() - requestedAt;
}
