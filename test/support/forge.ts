import { toCanonicalBytes } from '#core/canonical.ts';
import type { Signer } from '#core/ports.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getSignatureKey } from '#vault/layout/layout.ts';

export type Objects = Map<string, Uint8Array>;

const decodeText = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

export const parseStoredJson = <T>(objects: Objects, key: string): T => JSON.parse(decodeText(objects.get(key))) as T;

/**
 * Changes a document as an attacker with the signing key could. Every document that refers to it gets the new digest
 * and a new signature, so only the content is wrong.
 */
export const forgeDocument = <T extends object>(
  objects: Objects,
  signer: Signer,
  key: string,
  change: (value: T) => object,
): Promise<void> => {
  const value = parseStoredJson<T>(objects, key);
  return replace(objects, signer, key, toCanonicalBytes({ ...value, ...change(value) }));
};

async function replace(objects: Objects, signer: Signer, key: string, bytes: Uint8Array): Promise<void> {
  const old = sha256(objects.get(key) ?? new Uint8Array());
  const digest = sha256(bytes);
  objects.set(key, bytes);
  if (objects.delete(getSignatureKey(key, old))) objects.set(getSignatureKey(key, digest), await signer.sign(bytes));
  for (const other of [...objects.keys()].filter((each) => each.endsWith('.json'))) {
    const text = decodeText(objects.get(other));
    if (text.includes(old)) await replace(objects, signer, other, Buffer.from(text.replaceAll(old, digest)));
  }
}
