import { splitIntoBlocks } from './blocks.ts';
import { TRANSFER_MEMORY, type TransferMemory } from './memory.ts';

/** At 70 MB/s for each connection, six are faster than a dump. */
const MAX_PARTS_AT_ONCE = 6;

export interface PartUpload {
  /** The size of part `index`, counted from 0. Only the last part may be shorter. */
  readonly partSize: (index: number) => number;
  /** Called in the order of the parts. A full part is overwritten after this has resolved; a shorter one stays valid. */
  readonly sendPart: (part: Buffer, signal: AbortSignal) => Promise<unknown>;
  readonly signal: AbortSignal;
  /** Includes the part that is being filled. */
  readonly partsAtOnce?: number;
  readonly memory?: TransferMemory;
}

/**
 * Cuts a body into parts, and sends as many at once as the shared memory allows, but at least one. Rejects with the
 * first error of the body or of a part, or with the signal's reason, after all requests have ended.
 */
export async function uploadParts(body: AsyncIterable<Uint8Array>, upload: PartUpload): Promise<void> {
  const { partSize, sendPart, partsAtOnce = MAX_PARTS_AT_ONCE, memory = TRANSFER_MEMORY } = upload;
  const failed = new AbortController();
  const signal = AbortSignal.any([upload.signal, failed.signal]);
  const account = memory.openAccount('upload');
  const sending = new Set<Promise<void>>();

  async function waitForBuffer(index: number): Promise<Buffer> {
    const bytes = partSize(index);
    const hasRoom = (): boolean => sending.size < partsAtOnce && account.hasRoomFor(bytes);
    while (sending.size > 0 && !hasRoom()) await Promise.race(sending);

    signal.throwIfAborted();
    return account.take(bytes);
  }

  async function send(part: Buffer): Promise<void> {
    await sendPart(part, signal);

    const isFull = part.length === part.buffer.byteLength;
    if (isFull) account.recycle(part);
  }

  try {
    for await (const part of splitIntoBlocks(body, waitForBuffer, signal)) {
      signal.throwIfAborted();
      const task: Promise<void> = send(part)
        .catch((error: unknown) => failed.abort(error))
        .finally(() => sending.delete(task));
      sending.add(task);
    }

    await Promise.all(sending);
    signal.throwIfAborted();
  } finally {
    failed.abort();
    await Promise.all(sending);
    account.close();
  }
}
