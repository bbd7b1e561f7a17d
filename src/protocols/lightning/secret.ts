import { createECDH, hkdfSync, pbkdf2Sync } from 'node:crypto';
import type { Reading } from '#core/sets/positions.ts';

/** `Artifact.content` of the stored `hsm_secret`. */
export const SECRET_CONTENT = 'lightning-hsm-secret';

/** File sizes from `common/hsm_secret.h` in Core Lightning. */
const RAW_BYTES = 32;
const ENCRYPTED_BYTES = 73;
/** Size of the prefix before the mnemonic: zeros, or a hash if there is also a passphrase. */
const MARK_BYTES = 32;
/** A BIP39 mnemonic of 12 to 24 English words. */
const MNEMONIC_PATTERN = /^[a-z]{3,8}(?: [a-z]{3,8}){11,23}$/;

export type SecretFormat = 'raw' | 'encrypted' | 'words' | 'words and passphrase';

const LOCKED_FORMATS: readonly string[] = ['encrypted', 'words and passphrase'] satisfies SecretFormat[];

/** `format`: as a backup has noted it. */
export const needsPassphrase = (format = ''): boolean => LOCKED_FORMATS.includes(format);

/** Returns the format of an `hsm_secret`, or undefined if lightningd could not use it. */
export function detectSecretFormat(bytes: Uint8Array): SecretFormat | undefined {
  if (bytes.length === RAW_BYTES) return isZero(bytes) ? undefined : 'raw';
  if (bytes.length === ENCRYPTED_BYTES) return 'encrypted';
  if (!MNEMONIC_PATTERN.test(extractMnemonic(bytes))) return undefined;
  return isZero(bytes.subarray(0, MARK_BYTES)) ? 'words' : 'words and passphrase';
}

/** Derives the node id from an `hsm_secret`. Undefined if the secret is invalid or needs a passphrase. */
export function deriveNodeId(bytes: Uint8Array): string | undefined {
  const form = detectSecretFormat(bytes);
  if (form === 'raw') return deriveNodeIdFromSeed(bytes);
  if (form !== 'words') return undefined;
  // BIP39, without a passphrase.
  const seed = pbkdf2Sync(extractMnemonic(bytes), 'mnemonic', 2048, 64, 'sha512');
  return deriveNodeIdFromSeed(seed.subarray(0, RAW_BYTES));
}

/** Reads which node the secret belongs to. The result reveals nothing else about the secret. */
export function deriveNodeIdReadingFromSecret(bytes: Uint8Array): Reading {
  if (detectSecretFormat(bytes) === undefined)
    return { status: 'unknown', reason: `${bytes.length} bytes are not a valid hsm_secret` };
  return { status: 'known', role: 'hsm-secret', identity: deriveNodeId(bytes) ?? null, counters: [] };
}

/** Follows `node_key` in lightningd's hsmd. */
function deriveNodeIdFromSeed(secret: Uint8Array): string {
  const key = createECDH('secp256k1');
  key.setPrivateKey(Buffer.from(hkdfSync('sha256', secret, Buffer.alloc(4), 'nodeid', 32)));
  return key.getPublicKey('hex', 'compressed');
}

const extractMnemonic = (bytes: Uint8Array): string => Buffer.from(bytes.subarray(MARK_BYTES)).toString('latin1');

const isZero = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);
