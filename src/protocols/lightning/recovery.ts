import type { Reading } from '../../core/sets/positions.ts';

/** What `Artifact.content` says of the stored `emergency.recover`. */
export const RECOVERY_CONTENT = 'lightning-emergency-recover';

/** lightningd encrypts the file: a header of 24 bytes, and 17 more than the text has. */
const LEAST_BYTES = 24 + 17;

/** Only the node’s secret opens it, so that nothing else can be read. */
export const recoveryReading = (bytes: Uint8Array): Reading =>
  bytes.length < LEAST_BYTES
    ? { status: 'unknown', reason: `it has ${bytes.length} bytes, which is too few` }
    : { status: 'known', role: 'emergency-recover', identity: null, counters: [] };
