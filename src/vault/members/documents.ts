import type * as z from 'zod';
import { DeliveryReceipt } from '#core/members/delivery.ts';
import type { Member } from '#core/members/members.ts';
import { ReadBack } from '#core/members/read-back.ts';
import type { Vault } from '#core/vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { verifySignature } from '#io/crypto/signatures.ts';
import { getDeliveriesPrefix, getNumberedKey, getReadBacksPrefix, getSignatureKey } from '../layout/layout.ts';
import { type Document, NotADocument, readDocument } from '../logs/documents.ts';
import { findNewestNumber, type PutRecord, toLog } from '../logs/numbered.ts';
import { readStoredPublicKey, type SigningPorts, storeSignerPublicKey } from '../logs/trust.ts';

/** Fields of both receipts and proofs. They are numbered from 1, and each cites the one before it. */
export interface MemberDocument {
  readonly network: string;
  readonly member: string;
  readonly seq: number;
  readonly previous: string | null;
  readonly signer: string;
}

/** One kind of a member's numbered documents. */
export interface DocumentKind<T extends MemberDocument> {
  readonly schema: z.ZodType<T>;
  readonly getPrefix: (member: string) => string;
}

export const RECEIPTS: DocumentKind<DeliveryReceipt> = { schema: DeliveryReceipt, getPrefix: getDeliveriesPrefix };
export const PROOFS: DocumentKind<ReadBack> = { schema: ReadBack, getPrefix: getReadBacksPrefix };

/** Number of a member's newest document of a kind, for any destination; 0 if there is none. */
export const findNewestDocumentSeq = (vault: Vault, { getPrefix }: DocumentKind<MemberDocument>, member: string) =>
  findNewestNumber(vault, toLog(getPrefix(member)));

/** A document whose `signature` has been verified. */
export interface SignedDocument<T> extends Document<T> {
  readonly signature: Uint8Array;
}

/** Finds a public key in the vault by its fingerprint. Undefined if it is missing or has changed. */
type SignerKeys = (signer: string) => Promise<string | undefined>;

/** Reads each key once: a year's receipts have one or two signers. */
export const createSignerKeyCache = (vault: Vault): SignerKeys =>
  memoize((signer: string) => readStoredPublicKey(vault, signer));

/**
 * Reads a receipt or proof, and checks its member, its number and its signature. The signer's key comes from the vault,
 * so this does not authenticate the signer. Undefined if there is no such document. Rejects with `NotADocument`.
 */
export async function readSignedDocument<T extends MemberDocument>(
  vault: Vault,
  { schema, getPrefix }: DocumentKind<T>,
  member: string,
  seq: number,
  signers: SignerKeys,
): Promise<SignedDocument<T> | undefined> {
  const key = getNumberedKey(getPrefix(member), seq);
  const document = await readDocument(vault, key, schema);
  if (document === undefined) return undefined;
  const { value, bytes, sha256 } = document;
  if (value.member !== member || value.seq !== seq) {
    throw createDocumentError(`${key} holds number ${value.seq} of ${value.member}: it was moved or copied there`);
  }
  const [signature, pem] = await Promise.all([vault.get(getSignatureKey(key, sha256)), signers(value.signer)]);
  if (signature === undefined) throw createDocumentError(`${key} has changed since it was signed`);
  if (pem === undefined)
    throw createDocumentError(`${key} is signed by ${value.signer}, whose key is not in the vault`);
  if (!verifySignature(pem, bytes, signature))
    throw createDocumentError(`the signature of ${key} does not match its bytes`);
  return { ...document, signature };
}

/** Like `readSignedDocument`, but also rejects with `NotADocument` if the document is missing. */
export async function requireSignedDocument<T extends MemberDocument>(
  vault: Vault,
  kind: DocumentKind<T>,
  member: string,
  seq: number,
  signers: SignerKeys = createSignerKeyCache(vault),
): Promise<SignedDocument<T>> {
  const found = await readSignedDocument(vault, kind, member, seq, signers);
  if (found === undefined) throw createMissingDocumentError(getNumberedKey(kind.getPrefix(member), seq));
  return found;
}

/** Documents after number `after`, oldest first. Checks each like `readSignedDocument`. Rejects with `NotADocument`. */
export async function* readSignedDocuments<T extends MemberDocument>(
  vault: Vault,
  kind: DocumentKind<T>,
  member: string,
  { after, last }: { readonly after: number; readonly last: number },
): AsyncGenerator<SignedDocument<T>> {
  const signers = createSignerKeyCache(vault);
  for (let seq = after + 1; seq <= last; seq++) yield requireSignedDocument(vault, kind, member, seq, signers);
}

/** Signs and stores the receipt or proof that follows `head`. */
export async function putNextDocument<T extends MemberDocument>(
  put: PutRecord,
  { vault, signer }: SigningPorts,
  { schema, getPrefix }: DocumentKind<T>,
  { network, member, since }: Member,
  head: Pick<Document<T>, 'value' | 'sha256'> | undefined,
  fields: object,
): Promise<Document<T>> {
  const link = { network, member, since, seq: (head?.value.seq ?? 0) + 1, previous: head?.sha256 ?? null };
  const value = schema.parse({ ...link, ...fields, signer: await storeSignerPublicKey(vault, signer) });
  return put(getNumberedKey(getPrefix(member), value.seq), value, signer);
}

/** Throws `NotADocument` unless `newer` cites `older`. `older` is undefined if `newer` is the first. */
export function assertCitesPrevious(
  older: { readonly sha256: string } | undefined,
  newer: Document<MemberDocument>,
): void {
  if (newer.value.previous === (older?.sha256 ?? null)) return;
  throw createDocumentError(`${newer.key} does not refer to the document before it`);
}

export const createMissingDocumentError = (key: string): NotADocument =>
  createDocumentError(`${key} is missing, but newer ones exist`);

const createDocumentError = (message: string): NotADocument =>
  new NotADocument(message, 'Compare the file with another copy of the vault.');
