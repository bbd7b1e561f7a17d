import { createPublicKey, type KeyObject, verify } from 'node:crypto';
import { defineError } from '#core/errors.ts';
import type { Sha256 } from '#core/names.ts';
import { sha256 } from './digest.ts';

/**
 * Verifies an ECDSA signature (DER) over the SHA-256 of `bytes`, like `openssl dgst -sha256 -verify`. False if the
 * signature is not DER. Throws `NotAPublicKey`.
 */
export function verifySignature(publicKeyPem: string, bytes: Uint8Array, signature: Uint8Array): boolean {
  return verify('sha256', bytes, { key: getCachedPublicKey(publicKeyPem).key, dsaEncoding: 'der' }, signature);
}

/**
 * SHA-256 of the key's SubjectPublicKeyInfo in DER. It does not depend on the form of the PEM. Throws `NotAPublicKey`.
 */
export function computeKeyFingerprint(publicKeyPem: string): Sha256 {
  return getCachedPublicKey(publicKeyPem).fingerprint;
}

/** The canonical PEM of a public key: lines of 64 characters and a newline at the end. Throws `NotAPublicKey`. */
export const toCanonicalPem = (publicKeyPem: string): string => getCachedPublicKey(publicKeyPem).canonicalPem;

/**
 * The public keys of a PEM text, each as its own PEM. A key with a compressed point is returned in both forms, because
 * they have different fingerprints, and a vault may have either. Throws `NotAPublicKey`.
 */
export function splitPublicKeys(text: string): string[] {
  const blocks = text.split(/(?=-----BEGIN )/).filter((block) => /^-----BEGIN (?!EC PARAMETERS)/.test(block));
  const forms = (blocks.length === 0 ? [text] : blocks).flatMap((pem) => {
    const { key } = getCachedPublicKey(pem);
    return [createPublicKey({ key: key.export({ format: 'jwk' }), format: 'jwk' }), key];
  });
  return [...new Set(forms.map((key) => key.export({ type: 'spki', format: 'pem' }).toString()))];
}

/** Whether `bytes` are the canonical PEM of the public key with this fingerprint. */
export function matchesKeyFingerprint(fingerprint: string, bytes: Uint8Array): boolean {
  const text = Buffer.from(bytes).toString('latin1');
  try {
    return toCanonicalPem(text) === text && computeKeyFingerprint(text) === fingerprint;
  } catch (error) {
    if (error instanceof NotAPublicKey) return false;
    throw error;
  }
}

/** Whether a key is on P-256, the only curve that we use. */
export const isP256 = (key: KeyObject): boolean =>
  key.asymmetricKeyType === 'ec' && key.asymmetricKeyDetails?.namedCurve === 'prime256v1';

interface PublicKey {
  readonly key: KeyObject;
  readonly fingerprint: Sha256;
  readonly canonicalPem: string;
}

/** Parsed keys by their PEM: a vault has thousands of signatures by few keys. */
const keyCache = new Map<string, PublicKey>();
const MAX_CACHED_KEYS = 64;

function getCachedPublicKey(pem: string): PublicKey {
  const known = keyCache.get(pem);
  if (known !== undefined) return known;
  const key = parsePublicKey(pem);
  if (keyCache.size >= MAX_CACHED_KEYS) keyCache.clear();
  keyCache.set(pem, key);
  return key;
}

function parsePublicKey(pem: string): PublicKey {
  // Node would silently derive the public key. A private key here is a mistake.
  if (pem.includes('PRIVATE KEY')) throw new NotAPublicKey('it is a private key');
  let key: KeyObject;
  try {
    key = createPublicKey(stripIndentation(pem));
  } catch (cause) {
    throw new NotAPublicKey('it is not PEM', { cause });
  }
  if (!isP256(key))
    throw new NotAPublicKey(`it is ${key.asymmetricKeyType ?? 'a key of another kind'}, not ECDSA P-256`);
  const fingerprint = sha256(key.export({ type: 'spki', format: 'der' }));
  return { key, fingerprint, canonicalPem: key.export({ type: 'spki', format: 'pem' }).toString() };
}

/** Lines may be indented if the key comes from YAML or an e-mail. */
const stripIndentation = (pem: string): string => pem.replace(/^[ \t]+/gm, '');

export const NotAPublicKey = defineError('NotAPublicKey', 'usage', (why: string, options?: ErrorOptions) => [
  `the public key cannot be used: ${why}`,
  'Give a PEM file that starts with -----BEGIN PUBLIC KEY-----, as from `openssl ec -pubout`.',
  options,
]);
