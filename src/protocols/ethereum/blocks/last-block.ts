import { toHex } from './keccak.ts';
import { FIELD, getFieldBytes, parseBlockLayout } from './layout.ts';
import { createBlockSplitter } from './splitter.ts';

/** Reads a stream of blocks and keeps the last one. */
export interface LastBlockTracker {
  push(bytes: Uint8Array): void;
  /** State root of the last complete block: `0x` and 64 digits. Undefined before the first block. */
  getStateRoot(): string | undefined;
}

/** The tracker does not verify the blocks; callers must do that if they need it. */
export function createLastBlockTracker(): LastBlockTracker {
  let latest = new Uint8Array(64 * 1024);
  let length = 0;
  const splitter = createBlockSplitter((bytes, at, end) => {
    if (end - at > latest.length) latest = new Uint8Array(end - at);
    latest.set(bytes.subarray(at, end));
    length = end - at;
  });
  return {
    push: splitter.push,
    getStateRoot: () => {
      if (length === 0) return undefined;
      const layout = parseBlockLayout(latest.subarray(0, length));
      return toHex(getFieldBytes(latest, layout, FIELD.stateRoot));
    },
  };
}
