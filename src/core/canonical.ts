import canonicalize from 'canonicalize';
import { tryOrUndefined } from './errors.ts';
import type { Sha256 } from './names.ts';

/** SHA-256 of bytes. Always passed as an argument, because `core` has no crypto of its own. */
export type Digest = (bytes: Uint8Array) => Sha256;

/**
 * The canonical bytes of a JSON value: RFC 8785 (JSON Canonicalization Scheme) in UTF-8, without a newline at the end.
 */
export function toCanonicalBytes(value: unknown): Uint8Array {
  const text = canonicalize(value);
  if (text === undefined) throw new TypeError('a value without a JSON form cannot be canonicalized');
  return new TextEncoder().encode(text);
}

export const isSameJson = (one: object, other: object): boolean => canonicalize(one) === canonicalize(other);

/**
 * Serializes parsed JSON canonically. Returns undefined if it contains a lone surrogate. Most documents are already
 * sorted, and checking that is much faster than sorting.
 */
export function serializeCanonicalJson(parsed: unknown): string | undefined {
  if (isCanonicallyOrdered(parsed)) return JSON.stringify(parsed);
  return tryOrUndefined(() => canonicalize(parsed));
}

/** Whether the members of all objects are sorted by their UTF-16 code units, as RFC 8785 demands, and all text is Unicode. */
function isCanonicallyOrdered(json: unknown): boolean {
  if (typeof json === 'string') return json.isWellFormed();
  if (typeof json !== 'object' || json === null) return true;
  if (Array.isArray(json)) return json.every(isCanonicallyOrdered);
  let before: string | undefined;
  for (const [name, value] of Object.entries(json)) {
    if ((before !== undefined && name <= before) || !isCanonicallyOrdered(name) || !isCanonicallyOrdered(value))
      return false;
    before = name;
  }
  return true;
}
