import type * as z from 'zod';
import type { Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { Vault, VaultPorts } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import {
  computeKeyFingerprint,
  matchesKeyFingerprint,
  toCanonicalPem,
  verifySignature,
} from '#io/crypto/signatures.ts';
import { listKeys } from '../access/listing.ts';
import { getEndorsementKey, getPublicKeyObjectKey, getSignatureKey, parseEndorsementKey } from '../layout/layout.ts';
import { type Document, readIfIntact } from './documents.ts';

/** Trusted public keys (PEM) by fingerprint. */
export type Trust = ReadonlyMap<string, string>;

export interface EvidenceReader {
  readonly vault: Vault;
  /** Undefined: any. */
  readonly network: string | undefined;
  readonly trust: Trust;
}

/** What it takes to write a signed document. */
export interface SigningPorts extends VaultPorts {
  readonly signer: Signer;
}

/** The remedy for an unknown signer. */
export const UNKNOWN_SIGNER_REMEDY =
  'If the signing key was changed, get each public key from the operator, not from the vault, and give them all: ' +
  '--public-key EARLIER NEWER, or `signing.earlier` in the config.';

/** Whether a key is given as a fingerprint, and not as PEM. */
export const isFingerprint = (text: string): boolean => /^[0-9a-f]{64}$/.test(text);

/** The fingerprint of a key that is given as PEM or as a fingerprint. */
export const toFingerprint = (pemOrFingerprint: string): string =>
  isFingerprint(pemOrFingerprint) ? pemOrFingerprint : computeKeyFingerprint(pemOrFingerprint);

/**
 * The given keys, and the keys in the vault that a trusted key endorses, directly or through others. A key can be given
 * as PEM or as a fingerprint, which selects the key in the vault. Being stored there does not make a key trusted.
 */
export async function resolveTrustedKeys(vault: Vault, pemsOrFingerprints: readonly string[]): Promise<Trust> {
  const trust = new Map<string, string>();
  for (const key of pemsOrFingerprints) {
    const pem = isFingerprint(key) ? await readStoredPublicKey(vault, key) : key;
    if (pem !== undefined) trust.set(computeKeyFingerprint(pem), pem);
  }
  const endorsements = (await listKeys(vault, 'keys/')).flatMap((key) => parseEndorsementKey(key) ?? []);
  for (let before = -1; before !== trust.size;) {
    before = trust.size;
    for (const { fingerprint, by } of endorsements) {
      const endorser = trust.get(by);
      if (endorser === undefined || trust.has(fingerprint)) continue;
      const pem = await vault.get(getPublicKeyObjectKey(fingerprint));
      const signature = await vault.get(getEndorsementKey(fingerprint, by));
      if (pem === undefined || signature === undefined || !verifySignature(endorser, pem, signature)) continue;
      const text = Buffer.from(pem).toString();
      if (computeKeyFingerprint(text) === fingerprint) trust.set(fingerprint, text);
    }
  }
  return trust;
}

/** Without a given key, takes the vault's own. These show damage, but no forgery. */
export const resolveGivenOrOwnKeys = async (vault: Vault, keys: readonly string[]): Promise<Trust> =>
  resolveTrustedKeys(vault, keys.length > 0 ? keys : await listKeyFingerprints(vault));

/** The vault's copy of a public key. Undefined if it is missing or has changed. */
export async function readStoredPublicKey(vault: Vault, fingerprint: string): Promise<string | undefined> {
  const bytes = await vault.get(getPublicKeyObjectKey(fingerprint));
  return bytes !== undefined && matchesKeyFingerprint(fingerprint, bytes) ? Buffer.from(bytes).toString() : undefined;
}

/** Stores a signer's public key. */
export async function storeSignerPublicKey(vault: Vault, signer: Signer): Promise<Sha256> {
  const fingerprint = await signer.fingerprint();
  await vault.putOnce(getPublicKeyObjectKey(fingerprint), Buffer.from(await signer.publicKeyPem()));
  return fingerprint;
}

/** Stores a public key with a signature of `endorser`. Whoever trusts the endorser can then trust this key. */
export async function endorseKey(vault: Vault, endorser: Signer, publicKeyPem: string): Promise<void> {
  const fingerprint = computeKeyFingerprint(publicKeyPem);
  const key = getEndorsementKey(fingerprint, await endorser.fingerprint());
  if ((await vault.stat(key)) !== undefined) return;
  const pem = Buffer.from(toCanonicalPem(publicKeyPem));
  await vault.putOnce(getPublicKeyObjectKey(fingerprint), pem);
  await vault.putOnce(key, await endorser.sign(pem));
}

/** Fingerprints of all public keys in the vault. */
export async function listKeyFingerprints(vault: Vault): Promise<string[]> {
  return (await listKeys(vault, 'keys/')).flatMap((key) => /^keys\/([0-9a-f]{64})\.pem$/.exec(key)?.[1] ?? []);
}

/** Checks that the signer is trusted, and that the vault has its valid signature over the document's bytes. */
export async function checkTrustedSignature(
  vault: Vault,
  trust: Trust,
  { key, bytes }: { readonly key: string; readonly bytes: Uint8Array },
  signerFingerprint: string,
): Promise<'good' | 'wrong' | 'missing' | 'untrusted'> {
  const signature = await vault.get(getSignatureKey(key, sha256(bytes)));
  if (signature === undefined) return 'missing';
  const publicKey = trust.get(signerFingerprint);
  if (publicKey === undefined) return 'untrusted';
  return verifySignature(publicKey, bytes, signature) ? 'good' : 'wrong';
}

export const isSignedByTrustedKey = async (
  vault: Vault,
  trust: Trust,
  document: Document<{ readonly signer?: string | undefined }>,
): Promise<boolean> => (await checkTrustedSignature(vault, trust, document, document.value.signer ?? '')) === 'good';

/** Undefined if the document is missing or damaged, is not in its place, or no trusted key has signed it. */
export async function readIfTrusted<T extends { readonly signer: string }>(
  { vault, trust }: { readonly vault: Vault; readonly trust: Trust },
  key: string,
  schema: z.ZodType<T>,
  isInPlace = (_value: T, _digest: Sha256) => true,
): Promise<T | undefined> {
  const document = await readIfIntact(vault, key, schema);
  if (document === undefined || !isInPlace(document.value, document.sha256)) return undefined;
  return (await isSignedByTrustedKey(vault, trust, document)) ? document.value : undefined;
}
