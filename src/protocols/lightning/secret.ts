import { createECDH, hkdfSync, pbkdf2Sync } from 'node:crypto';
import type { Reading } from '../../core/sets/positions.ts';

/** What `Artifact.content` says of the stored `hsm_secret`. */
export const SECRET_CONTENT = 'lightning-hsm-secret';

/** Of `common/hsm_secret.h` in Core Lightning. */
const RAW_BYTES = 32;
const ENCRYPTED_BYTES = 73;
/** Before the words: zeros, or a hash if there is a passphrase too. */
const MARK_BYTES = 32;
/** BIP39 in English. */
const WORDS = /^[a-z]{3,8}(?: [a-z]{3,8}){11,23}$/;

export type SecretForm = 'raw' | 'encrypted' | 'words' | 'words and passphrase';

/** The form of an `hsm_secret`. Undefined if lightningd could not use it. */
export function secretForm(bytes: Uint8Array): SecretForm | undefined {
  if (bytes.length === RAW_BYTES) return isZero(bytes) ? undefined : 'raw';
  if (bytes.length === ENCRYPTED_BYTES) return 'encrypted';
  if (!WORDS.test(wordsIn(bytes))) return undefined;
  return isZero(bytes.subarray(0, MARK_BYTES)) ? 'words' : 'words and passphrase';
}

/** The id of the node that has this secret. Undefined if that takes a passphrase. */
export function nodeIdOf(bytes: Uint8Array): string | undefined {
  const form = secretForm(bytes);
  if (form === 'raw') return idFrom(bytes);
  if (form !== 'words') return undefined;
  // BIP39, without a passphrase.
  const seed = pbkdf2Sync(wordsIn(bytes), 'mnemonic', 2048, 64, 'sha512');
  return idFrom(seed.subarray(0, RAW_BYTES));
}

/** Reads which node the secret belongs to, and says nothing else of it. */
export function secretReading(bytes: Uint8Array): Reading {
  if (secretForm(bytes) === undefined) return { status: 'unknown', reason: `${bytes.length} bytes are no hsm_secret` };
  return { status: 'known', role: 'hsm-secret', identity: nodeIdOf(bytes) ?? null, counters: [] };
}

/** As `node_key` of lightningd's hsmd does. */
function idFrom(secret: Uint8Array): string {
  const key = createECDH('secp256k1');
  key.setPrivateKey(Buffer.from(hkdfSync('sha256', secret, Buffer.alloc(4), 'nodeid', 32)));
  return key.getPublicKey('hex', 'compressed');
}

const wordsIn = (bytes: Uint8Array): string => Buffer.from(bytes.subarray(MARK_BYTES)).toString('latin1');

const isZero = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);
