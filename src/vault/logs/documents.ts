import type * as z from 'zod';
import { serializeCanonicalJson, toCanonicalBytes } from '#core/canonical.ts';
import { defineError, ignoreError } from '#core/errors.ts';
import type { Sha256 } from '#core/names.ts';
import { MAX_VAULT_DOCUMENT_BYTES } from '#core/parsing/input-limits.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import { parseKnownFields } from '#core/parsing/unknown-fields.ts';
import type { Signer } from '#core/ports.ts';
import { DELAYED_ORDER } from '#core/sets/manifest.ts';
import { ObjectTooLarge, type Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getSignatureKey } from '../layout/layout.ts';

/** A document as it was read, with the digest of its bytes. */
export interface Document<T> {
  readonly key: string;
  readonly value: T;
  readonly bytes: Uint8Array;
  readonly sha256: Sha256;
}

/** The document is damaged, or was not written by us. */
export const NotADocument = defineError(
  'NotADocument',
  { kind: 'violation', means: 'absent' },
  (message: string, remedy?: string) => [message, remedy ?? 'Compare the object with another copy of the vault.'],
);
export type NotADocument = InstanceType<typeof NotADocument>;

/** The document has a newer format, or requires a feature, that this version does not know. */
export const UnknownFormat = defineError(
  'UnknownFormat',
  { kind: 'unknown', means: 'absent' },
  (message: string, remedy?: string) => [message, remedy ?? 'Use a newer version of ledgerhold.'],
);
export type UnknownFormat = InstanceType<typeof UnknownFormat>;

/** Undefined if there is no such key. Rejects with `NotADocument` or `UnknownFormat` if the document cannot be read. */
export async function readDocument<S extends z.ZodType>(
  vault: Vault,
  key: string,
  schema: S,
): Promise<Document<z.infer<S>> | undefined> {
  const bytes = await vault.get(key);
  if (bytes === undefined) return undefined;
  const document = { key, bytes, sha256: sha256(bytes) };
  const json = parseJson(key, bytes);
  const parsed = schema.safeParse(json);
  if (parsed.success) return { ...document, value: requireValid(key, bytes, json, parsed) };
  // A signature's name has the digest of its document. Whose signature it is, the caller verifies.
  const isSealed = async () => (await vault.stat(getSignatureKey(key, document.sha256))) !== undefined;
  const mayGrow = isSigned(schema) ? await isSealed() : isCited(schema);
  return { ...document, value: parseNewerDocument(key, bytes, schema, mayGrow) };
}

/** Like `readDocument`, but also undefined if the document is damaged, too large or of a newer format. */
export const readIfIntact = <S extends z.ZodType>(vault: Vault, key: string, schema: S) =>
  readDocument(vault, key, schema).catch(ignoreError(NotADocument, UnknownFormat, ObjectTooLarge));

/** Like `readIfIntact`, but also undefined unless the document has the digest by which another one cites it. */
export async function readIfCited<S extends z.ZodType>(
  vault: Vault,
  cited: { readonly key: string; readonly sha256: string },
  schema: S,
): Promise<z.infer<S> | undefined> {
  const document = await readIfIntact(vault, cited.key, schema);
  return document?.sha256 === cited.sha256 ? document.value : undefined;
}

/** The kinds of documents that a signed one cites by digest. Their readers compare it. */
const CITED_FORMAT =
  /^ledgerhold\/(receipt-(start|end)|pieces|rds-snapshot|identities-absent|chain-(record|agreement))\//;

const getShape = (schema: z.ZodType) =>
  ('shape' in schema ? schema.shape : {}) as { readonly format?: { value?: unknown }; readonly signer?: unknown };
const isSigned = (schema: z.ZodType): boolean => getShape(schema).signer !== undefined;
const isCited = (schema: z.ZodType): boolean => CITED_FORMAT.test(String(getShape(schema).format?.value));

/** For bytes whose signature or digest the caller verifies, if their kind has one. Throws like `readDocument`. */
export const parseCanonicalDocument = <S extends z.ZodType>(key: string, bytes: Uint8Array, schema: S): z.infer<S> =>
  parseNewerDocument(key, bytes, schema, isSigned(schema) || isCited(schema));

/** With `mayGrow`, unknown fields are left out, unless the document `requires` an unknown feature. */
function parseNewerDocument<S extends z.ZodType>(key: string, bytes: Uint8Array, schema: S, mayGrow: boolean) {
  const json = parseJson(key, bytes);
  const features = mayGrow ? listUnknownFeatures(json) : [];
  if (features.length > 0)
    throw new UnknownFormat(`${key} was written by a newer release, and requires ${features.join(', ')}`);
  const parsed = mayGrow ? parseKnownFields(schema, json) : schema.safeParse(json);
  if (!parsed.success) assertNotOtherFormatVersion(key, json, schema);
  return requireValid(key, bytes, json, parsed);
}

export function listUnknownFeatures(json: unknown): string[] {
  const requires = typeof json === 'object' && json !== null && 'requires' in json ? json.requires : [];
  const unknown = [requires].flat().filter((feature) => feature !== DELAYED_ORDER);
  return unknown.map((feature) => JSON.stringify(feature));
}

function requireValid<T>(key: string, bytes: Uint8Array, json: unknown, parsed: z.ZodSafeParseResult<T>): T {
  if (!parsed.success) {
    const issue = parsed.error.issues[0];
    const where = issue === undefined ? '' : ` at ${issue.path.join('.') || 'its root'}: ${issue.message}`;
    throw new NotADocument(`${key} is not a valid document${where}`);
  }
  if (!Buffer.from(serializeCanonicalJson(json) ?? '').equals(bytes)) {
    throw new NotADocument(`${key} is not in canonical form`);
  }
  return parsed.data;
}

function parseJson(key: string, bytes: Uint8Array): unknown {
  const json = tryParseJson(bytes, { fatal: true });
  if (json === undefined) throw new NotADocument(`${key} is not JSON in UTF-8: ${describeJsonError(bytes)}`);
  return json;
}

/** A known `ledgerhold/<kind>/` with another version number was written by a newer release, and is not damage. */
function assertNotOtherFormatVersion(key: string, json: unknown, schema: z.ZodType): void {
  const format = typeof json === 'object' && json !== null && 'format' in json ? json.format : undefined;
  const ours = getShape(schema).format?.value;
  if (typeof format !== 'string' || typeof ours !== 'string' || format === ours) return;
  const kind = ours.slice(0, ours.lastIndexOf('/') + 1);
  if (!format.startsWith(kind) || !/^\d+$/.test(format.slice(kind.length))) return;
  throw new UnknownFormat(`${key} has the format ${format}, but this version reads ${ours}`);
}

const DOCUMENT_LIMIT: SizeLimit = {
  name: 'a document in a vault',
  maxBytes: MAX_VAULT_DOCUMENT_BYTES,
  remedy:
    'Earlier backups are not affected. If it is a config or a plan, divide the nodes among several configs. Otherwise report this as a bug.',
};

/** The canonical bytes of the document for this key. Throws `StoredLimitExceeded` if `Vault.get` would refuse them. */
function encodeDocument(key: string, value: unknown): Uint8Array {
  const bytes = toCanonicalBytes(value);
  assertStorable(key, bytes.length, DOCUMENT_LIMIT);
  return bytes;
}

/**
 * Writes a document once. If the key is taken, `won` is false. With a `signer`, the signature comes first, so a document
 * is never seen without it. Its name has the document's digest, so one that a crash left behind does no harm.
 */
export async function putDocumentIfAbsent<T>(
  vault: Vault,
  key: string,
  value: T,
  signer?: Signer,
): Promise<Document<T> & { readonly won: boolean }> {
  const bytes = encodeDocument(key, value);
  const digest = sha256(bytes);
  if (signer !== undefined) await vault.putOnce(getSignatureKey(key, digest), await signer.sign(bytes));
  return { key, value, bytes, sha256: digest, won: await vault.putOnce(key, bytes) };
}

/** For documents that must have a signature. */
export const putSigned = <T>(vault: Vault, signer: Signer, key: string, value: T) =>
  putDocumentIfAbsent(vault, key, value, signer);
