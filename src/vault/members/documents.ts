import type * as z from 'zod';
import { DeliveryReceipt } from '../../core/members/delivery.ts';
import { ReadBack } from '../../core/members/read-back.ts';
import type { Vault } from '../../core/vault.ts';
import { isKeyOf, verifySignature } from '../../io/signatures.ts';
import { type Document, NotADocument, readDocument } from '../documents.ts';
import { deliveriesPrefix, deliveryKey, proofKey, proofsPrefix, publicKeyKey, signatureKey } from '../layout.ts';
import { newestNumber } from '../numbered.ts';

/** Fields of both receipts and proofs. They are numbered from 1, and each cites the one before it. */
export interface OfMember {
  readonly member: string;
  readonly seq: number;
  readonly previous: string | null;
  readonly signer: string;
}

/** One kind of a member's numbered documents. */
export interface Kind<T extends OfMember> {
  readonly schema: z.ZodType<T>;
  readonly prefixOf: (member: string) => string;
  readonly keyOf: (member: string, seq: number) => string;
}

export const RECEIPTS: Kind<DeliveryReceipt> = {
  schema: DeliveryReceipt,
  prefixOf: deliveriesPrefix,
  keyOf: deliveryKey,
};
export const PROOFS: Kind<ReadBack> = { schema: ReadBack, prefixOf: proofsPrefix, keyOf: proofKey };

/** Number of a member's newest document of a kind, for any destination; 0 if there is none. */
export const newestOf = <T extends OfMember>(vault: Vault, { prefixOf, keyOf }: Kind<T>, member: string) =>
  newestNumber(vault, { prefix: prefixOf(member), keyOf: (n) => keyOf(member, n) });

/** `signature` was verified. */
export interface SignedDocument<T> extends Document<T> {
  readonly signature: Uint8Array;
}

/** Finds a public key in the vault by its fingerprint. Undefined if it is missing or has changed. */
type SignerKeys = (signer: string) => Promise<string | undefined>;

/** Reads each key once: a year's receipts have one or two signers. */
export function signerKeys(vault: Vault): SignerKeys {
  const known = new Map<string, Promise<string | undefined>>();
  const read = async (signer: string) => {
    const bytes = await vault.get(publicKeyKey(signer));
    return bytes !== undefined && isKeyOf(signer, bytes) ? Buffer.from(bytes).toString() : undefined;
  };
  return (signer) => {
    const key = known.get(signer) ?? read(signer);
    known.set(signer, key);
    return key;
  };
}

/**
 * Reads a receipt or proof, and checks its member, its number and its signature. The signer's key comes from the vault,
 * so this does not prove who signed. Undefined if there is no such document. Rejects with `NotADocument`.
 */
export async function readSigned<T extends OfMember>(
  vault: Vault,
  { schema, keyOf }: Kind<T>,
  member: string,
  seq: number,
  signers: SignerKeys,
): Promise<SignedDocument<T> | undefined> {
  const key = keyOf(member, seq);
  const document = await readDocument(vault, key, schema);
  if (document === undefined) return undefined;
  const { value, bytes, sha256 } = document;
  if (value.member !== member || value.seq !== seq) {
    throw refused(`${key} holds number ${value.seq} of ${value.member}: moved or replayed`);
  }
  const [signature, pem] = await Promise.all([vault.get(signatureKey(key, sha256)), signers(value.signer)]);
  if (signature === undefined) throw refused(`${key} has changed since it was signed`);
  if (pem === undefined) throw refused(`${key} is signed by ${value.signer}, whose key is not in the vault`);
  if (!verifySignature(pem, bytes, signature)) throw refused(`the signature of ${key} does not match its bytes`);
  return { ...document, signature };
}

/** Like `readSigned`, but also rejects with `NotADocument` if the document is missing. */
export async function signedAt<T extends OfMember>(
  vault: Vault,
  kind: Kind<T>,
  member: string,
  seq: number,
  signers: SignerKeys = signerKeys(vault),
): Promise<SignedDocument<T>> {
  const found = await readSigned(vault, kind, member, seq, signers);
  if (found === undefined) throw missing(kind.keyOf(member, seq));
  return found;
}

/** Documents after number `after`, oldest first. Checks each like `readSigned`. Rejects with `NotADocument`. */
export async function* signedAfter<T extends OfMember>(
  vault: Vault,
  kind: Kind<T>,
  member: string,
  { after, last }: { readonly after: number; readonly last: number },
): AsyncGenerator<SignedDocument<T>> {
  const signers = signerKeys(vault);
  for (let seq = after + 1; seq <= last; seq++) yield signedAt(vault, kind, member, seq, signers);
}

/** Throws `NotADocument` unless `newer` cites `older`. `older` is undefined if `newer` is the first. */
export function expectCitation(older: { readonly sha256: string } | undefined, newer: Document<OfMember>): void {
  if (newer.value.previous === (older?.sha256 ?? null)) return;
  throw refused(`${newer.key} does not cite the document before it`);
}

export const missing = (key: string): NotADocument => refused(`${key} is missing, but newer ones exist`);

const refused = (what: string): NotADocument =>
  new NotADocument(what, 'Compare the object with another copy of the vault.');
