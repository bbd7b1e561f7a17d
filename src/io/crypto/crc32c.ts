// A named import would keep the recovery's Lambda from loading on a runtime before 26.14, although it needs no CRC-32C.
import zlib from 'node:zlib';

declare module 'node:zlib' {
  /** Since Node.js 26.14. `@types/node` lacks it. */
  function crc32c(data: Uint8Array, value?: number): number;
}

/** `before`: the result for the bytes that precede these. */
export const computeCrc32c = (bytes: Uint8Array, before = 0): number => zlib.crc32c(bytes, before);
