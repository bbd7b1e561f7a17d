import { type BlockLayout, FIELD, getFieldBytes } from './layout.ts';

/** Returns the header's raw timestamp: seconds, or nanoseconds under Raft (rounded to a JavaScript number). */
export const readTimestamp = (bytes: Uint8Array, layout: BlockLayout): number =>
  getFieldBytes(bytes, layout, FIELD.timestamp).reduce((value, byte) => value * 256 + byte, 0);

/** Only Raft counts nanoseconds (GoQuorum `raft/minter.go`). As seconds, such a number is billions of years away. */
export const isRaftTimestamp = (timestamp: number): boolean => timestamp > 1e17;

export const toMilliseconds = (timestamp: number): number =>
  isRaftTimestamp(timestamp) ? Math.floor(timestamp / 1e6) : timestamp * 1000;
