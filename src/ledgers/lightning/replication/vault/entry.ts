import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { defineError } from '#core/errors.ts';
import { Instant, Sha256 } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Signer } from '#core/ports.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { computeKeyFingerprint, NotAPublicKey, verifySignature } from '#io/crypto/signatures.ts';

/**
 * The first line of an object in the vault. The second line is its signature, and the rest is the payload: compressed
 * with zstd, then encrypted with age. Each entry includes the digest of the previous one.
 */
const Header = z.strictObject({
  format: z.literal('ledgerhold/lightning-entry/1'),
  node: z.string(),
  n: z.int().min(1),
  /** Digest of the whole object before this one. */
  previous: Sha256.nullable(),
  at: Instant,
  /** `database`: a chunk of a database file. `writes`: records of a log. */
  kind: z.enum(['database', 'writes']),
  /** The number of the first entry that is needed to rebuild the newest state. */
  base: z.int().min(1),
  /** The newest version that is in the entries up to this one. */
  version: z.int().min(0).max(0xffff_ffff).nullable(),
  /** How far the replica's files have been shipped, including this entry. */
  replica: z.strictObject({ log: z.int().min(1), position: z.int().min(0) }),
  payload: Sha256,
  /** The signer's public key in PEM. */
  key: z.string(),
});
export type Header = z.infer<typeof Header>;

export interface Entry {
  /** The whole object. */
  readonly bytes: Uint8Array;
  readonly header: Header;
  readonly payload: Uint8Array;
  readonly sha256: Sha256;
}

/** The fields of an entry that are needed to build the next one. */
export interface EntryLink {
  readonly header: Pick<Header, 'n' | 'base' | 'kind' | 'version' | 'replica' | 'key'>;
  readonly sha256: Sha256;
}

/** An entry was modified, or signed with another key. */
export const EntryDamaged = defineError(
  'EntryDamaged',
  { kind: 'violation', means: 'absent' },
  (key: string, why: string) => [
    `${key} cannot be trusted: ${why}`,
    'Do not restore from this vault. Find out who can write to it.',
  ],
);

export async function createSignedEntry(
  fields: Omit<Header, 'format' | 'payload' | 'key'>,
  payload: Uint8Array,
  signer: Signer,
): Promise<Entry> {
  const key = await signer.publicKeyPem();
  const header = Header.parse({ ...fields, format: 'ledgerhold/lightning-entry/1', payload: sha256(payload), key });
  const line = toCanonicalBytes(header);
  const signature = Buffer.from(await signer.sign(line)).toString('base64');
  const bytes = Buffer.concat([line, Buffer.from(`\n${signature}\n`), payload]);
  return { header, payload, bytes, sha256: sha256(bytes) };
}

/** Throws `EntryDamaged` unless the entry is intact and signed, by the key with the expected fingerprint if given. */
export function decodeSignedEntry(objectKey: string, bytes: Uint8Array, expectedSignerFingerprint?: string): Entry {
  const { header, payload } = decodeSignedHeader(objectKey, bytes, expectedSignerFingerprint);
  if (sha256(payload) !== header.payload) throw new EntryDamaged(objectKey, 'its payload has changed');
  return { header, payload, bytes, sha256: sha256(bytes) };
}

/** Throws `EntryDamaged` unless the header is intact and signed. Does not verify the payload. */
export function decodeSignedHeader(
  objectKey: string,
  bytes: Uint8Array,
  expectedSignerFingerprint?: string,
): Pick<Entry, 'header' | 'payload'> {
  const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const first = all.indexOf('\n');
  const second = all.indexOf('\n', first + 1);
  const line = all.subarray(0, first);
  const header = first < 0 || second < 0 ? undefined : Header.safeParse(tryParseJson(line.toString())).data;
  if (header === undefined) throw new EntryDamaged(objectKey, 'its format is invalid');
  const written = all.toString('latin1', first + 1, second);
  const signature = Buffer.from(written, 'base64');
  // Accept only canonical Base64: several encodings decode to the same bytes.
  if (
    signature.toString('base64') !== written ||
    !isSignatureValid(header.key, line, signature, expectedSignerFingerprint)
  )
    throw new EntryDamaged(objectKey, 'its signature is wrong');
  return { header, payload: all.subarray(second + 1) };
}

function isSignatureValid(
  publicKeyPem: string,
  headerLine: Buffer,
  signature: Buffer,
  expectedSignerFingerprint: string | undefined,
): boolean {
  try {
    return (
      (expectedSignerFingerprint === undefined || computeKeyFingerprint(publicKeyPem) === expectedSignerFingerprint) &&
      verifySignature(publicKeyPem, headerLine, signature)
    );
  } catch (error) {
    if (error instanceof NotAPublicKey) return false;
    throw error;
  }
}
