import { type BlockLayout, FIELD, fieldAt, fieldEnd } from './layout.ts';

/** A header's timestamp as it is written: in seconds, or in Raft in nanoseconds, which are rounded here. */
export const readTimestamp = (bytes: Uint8Array, layout: BlockLayout): number =>
  bytes
    .subarray(fieldAt(bytes, layout, FIELD.timestamp), fieldEnd(layout, FIELD.timestamp))
    .reduce((value, byte) => value * 256 + byte, 0);

/** Only Raft counts nanoseconds (GoQuorum `raft/minter.go`). As seconds, such a number is billions of years away. */
export const isRaftTimestamp = (timestamp: number): boolean => timestamp > 1e17;

export const toMilliseconds = (timestamp: number): number =>
  isRaftTimestamp(timestamp) ? Math.floor(timestamp / 1e6) : timestamp * 1000;
