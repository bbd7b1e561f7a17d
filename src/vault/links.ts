import type * as z from 'zod';
import { ChainDamaged, Manifest } from '../core/sets/manifest.ts';
import type { Vault } from '../core/vault.ts';
import { type Document, NotADocument, readDocument } from './documents.ts';
import { manifestKey, manifestsPrefix, numberOf, runsPrefix, signatureKey } from './layout.ts';

/** The fields that manifests of all kinds have. */
export interface ManifestFields {
  readonly seq: number;
  readonly slot: string;
  readonly fence: number;
  readonly node: string;
}

/** A log of signed manifests, each citing the one before it: the sets of a node, or the history of its chain. */
export interface Log<M extends ManifestFields> {
  readonly schema: z.ZodType<M>;
  readonly prefixOf: (node: string) => string;
  readonly keyOf: (node: string, seq: number) => string;
  /** Folder for the files of a slot's attempts, with one folder for each fence. */
  readonly runsOf: (node: string, slot: string) => string;
}

export const SETS: Log<Manifest> = {
  schema: Manifest,
  prefixOf: manifestsPrefix,
  keyOf: manifestKey,
  runsOf: runsPrefix,
};

/**
 * Reads a manifest and checks that its bytes are the signed ones. Needs no public key: the signature's name has the
 * digest. Undefined if there is no such manifest. Rejects with `ChainDamaged`.
 */
export async function readSealed<M extends ManifestFields>(
  vault: Vault,
  log: Log<M>,
  node: string,
  seq: number,
): Promise<Document<M> | undefined> {
  return (await readChecked(vault, log, node, seq, (key) => vault.stat(key)))?.link;
}

/** Like `readSealed`, but also reads the signature, in the same number of requests. */
export function readSealedWithSignature<M extends ManifestFields>(
  vault: Vault,
  log: Log<M>,
  node: string,
  seq: number,
): Promise<{ readonly link: Document<M>; readonly signature: Uint8Array } | undefined> {
  return readChecked(vault, log, node, seq, (key) => vault.get(key));
}

async function readChecked<M extends ManifestFields, S>(
  vault: Vault,
  log: Log<M>,
  node: string,
  seq: number,
  signatureAt: (key: string) => Promise<S | undefined>,
): Promise<{ link: Document<M>; signature: S } | undefined> {
  const key = log.keyOf(node, seq);
  try {
    const link = await readDocument(vault, key, log.schema);
    if (link === undefined) return undefined;
    const signature = await signatureAt(signatureKey(key, link.sha256));
    if (signature !== undefined) return { link, signature };
  } catch (error) {
    if (error instanceof NotADocument) throw await chainDamaged(vault, node, key, error);
    throw error;
  }
  throw await chainDamaged(vault, node, key);
}

/** Number of the newest manifest; 0 if there is none. */
export async function headNumber(
  vault: Vault,
  log: { readonly prefixOf: (node: string) => string },
  node: string,
): Promise<number> {
  let head = 0;
  for await (const { key } of vault.list(log.prefixOf(node))) head = numberOf(key) ?? head;
  return head;
}

/** The newest manifest of a log. Undefined if there is none. Rejects with `ChainDamaged`. */
export async function readHead<M extends ManifestFields>(
  vault: Vault,
  log: Log<M>,
  node: string,
): Promise<Document<M> | undefined> {
  const head = await headNumber(vault, log, node);
  return head === 0 ? undefined : readSealed(vault, log, node, head);
}

/**
 * Finds the manifest of a slot among those after number `head`. Rejects with `ChainDamaged` if it meets a damaged one.
 */
export async function manifestOfSlot<M extends ManifestFields>(
  vault: Vault,
  log: Log<M>,
  { node, slot }: { readonly node: string; readonly slot: string },
  head: number,
): Promise<Document<M> | undefined> {
  for (let seq = head + 1; ; seq++) {
    const manifest = await readSealed(vault, log, node, seq);
    if (manifest === undefined || manifest.value.slot === slot) return manifest;
  }
}

async function chainDamaged(vault: Vault, node: string, key: string, cause?: NotADocument) {
  const digests: string[] = [];
  const stem = key.replace(/\.json$/, '-');
  for await (const { key: signature } of vault.list(stem)) digests.push(signature.slice(stem.length, -'.sig'.length));
  const known = digests.length === 0 ? '' : `; the original file has the SHA-256 ${digests.join(' or ')}`;
  return new ChainDamaged(
    `${key} has changed since it was sealed, so no new manifest can follow it${known}`,
    `Put the original file back, from the second vault or an older version of the object. If no copy is left, use a new vault, or another name than ${node}.`,
    cause === undefined ? {} : { cause },
  );
}
