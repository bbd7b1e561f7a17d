import type { Reading } from '#core/sets/positions.ts';

/** `Artifact.content` of the stored `emergency.recover`. */
export const RECOVERY_CONTENT = 'lightning-emergency-recover';

/** lightningd encrypts the file, which adds a 24-byte header and 17 bytes of overhead. */
const MIN_BYTES = 24 + 17;

/** Checks only the file's size, because decrypting it needs the node's secret. */
export const buildRecoveryReadingFromFileSize = (bytes: Uint8Array): Reading =>
  bytes.length < MIN_BYTES
    ? { status: 'unknown', reason: `it has ${bytes.length} bytes, which is too few` }
    : { status: 'known', role: 'emergency-recover', identity: null, counters: [] };
