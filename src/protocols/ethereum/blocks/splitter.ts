import { ChainFileDamaged, RlpInvalid } from '../errors.ts';
import { isList, readItemLength } from './rlp.ts';

/** Receives a block as the bytes from `at` to `end`, valid only during the call. `offset` is its stream position. */
export type OnBlock = (bytes: Uint8Array, at: number, end: number, offset: number) => void;

/** Splits a stream into blocks. Throws `ChainFileDamaged`. */
export interface BlockSplitter {
  push(bytes: Uint8Array): void;
  end(): void;
}

/** No message between Ethereum nodes can be longer, so a longer block in a file is damage, and is not buffered. */
export const MAX_BLOCK_BYTES = 16 * 1024 * 1024;

export function createBlockSplitter(onBlock: OnBlock): BlockSplitter {
  /** Buffers a block whose remaining bytes have not arrived yet. */
  let pending = new Uint8Array(64 * 1024);
  let pendingLength = 0;
  let offset = 0;

  /**
   * `length`: the block's total length, if its RLP prefix has been read. Allocating it up front is safe even if it is
   * wrong, because untouched memory costs nothing.
   */
  function appendToPendingBlock(bytes: Uint8Array, length: number | undefined): void {
    const needed = Math.max(pendingLength + bytes.length, length ?? 0);
    if (needed > pending.length) {
      const larger = new Uint8Array(needed);
      larger.set(pending.subarray(0, pendingLength));
      pending = larger;
    }
    pending.set(bytes, pendingLength);
    pendingLength += bytes.length;
  }

  /** Appends the start of `bytes` to the buffered block, and emits it if complete. Returns the bytes consumed. */
  function continuePendingBlock(bytes: Uint8Array): number {
    let taken = 0;
    while (taken < bytes.length) {
      const length = readBlockLength(pending, 0, pendingLength, offset);
      const wanted = (length ?? pendingLength + 1) - pendingLength;
      const part = bytes.subarray(taken, taken + wanted);
      appendToPendingBlock(part, length);
      taken += part.length;
      if (length === undefined || pendingLength < length) continue;
      onBlock(pending, 0, pendingLength, offset);
      offset += pendingLength;
      pendingLength = 0;
      break;
    }
    return taken;
  }

  return {
    push(bytes) {
      let at = pendingLength > 0 ? continuePendingBlock(bytes) : 0;
      if (pendingLength > 0) return;
      while (at < bytes.length) {
        const length = readBlockLength(bytes, at, bytes.length, offset);
        if (length === undefined || at + length > bytes.length) return appendToPendingBlock(bytes.subarray(at), length);
        onBlock(bytes, at, at + length, offset);
        at += length;
        offset += length;
      }
    },
    end() {
      if (pendingLength === 0) return;
      const length = readBlockLength(pending, 0, pendingLength, offset);
      const missing = length === undefined ? '' : `: ${length - pendingLength} of its ${length} bytes are missing`;
      throw new ChainFileDamaged(`byte ${offset}: the file ends inside a block${missing}`);
    },
  };
}

/** Reads a block's byte length from its RLP prefix. Undefined if the prefix has not fully arrived. */
function readBlockLength(bytes: Uint8Array, blockStart: number, end: number, streamOffset: number): number | undefined {
  if (!isList(bytes, blockStart))
    throw new ChainFileDamaged(`byte ${streamOffset}: no block begins here; the file is not RLP from here on`);
  try {
    const length = readItemLength(bytes, blockStart, end);
    if (length === undefined || length <= MAX_BLOCK_BYTES) return length;
    throw new ChainFileDamaged(
      `byte ${streamOffset}: a block claims to have ${length} bytes, but the limit is ${MAX_BLOCK_BYTES}`,
    );
  } catch (error) {
    if (!(error instanceof RlpInvalid)) throw error;
    throw new ChainFileDamaged(`byte ${streamOffset}: ${error.what}; the file is not RLP from here on`, {
      cause: error,
    });
  }
}
