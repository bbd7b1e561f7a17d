import type * as z from 'zod';
import { ChainManifest } from '#core/chain/chain.ts';
import { ChainDamaged, Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import {
  type Attempt,
  getChainManifestKey,
  getChainManifestsPrefix,
  getChainRunsPrefix,
  getManifestKey,
  getManifestsPrefix,
  getSignatureKey,
  getSlotRunsPrefix,
} from '../layout/layout.ts';
import { type Document, NotADocument, readDocument } from './documents.ts';
import { findNewestNumber, toLog } from './numbered.ts';

/** The fields that manifests of all kinds have. */
export interface ManifestFields extends Attempt {
  readonly seq: number;
}

/** A log of signed manifests, each citing the one before it: the sets of a node, or the history of its chain. */
export interface ManifestLog<M extends ManifestFields> {
  readonly schema: z.ZodType<M>;
  readonly getPrefix: (node: string) => string;
  readonly getKey: (node: string, seq: number) => string;
  /** Folder for the files of a slot's attempts, with one folder for each fence. */
  readonly getRunsPrefix: (node: string, slot: string) => string;
}

export const SETS: ManifestLog<Manifest> = {
  schema: Manifest,
  getPrefix: getManifestsPrefix,
  getKey: getManifestKey,
  getRunsPrefix: getSlotRunsPrefix,
};

export const HISTORY: ManifestLog<ChainManifest> = {
  schema: ChainManifest,
  getPrefix: getChainManifestsPrefix,
  getKey: getChainManifestKey,
  getRunsPrefix: getChainRunsPrefix,
};

export const getManifestLog = ({ kind }: { readonly kind: 'sets' | 'chain' }): ManifestLog<Manifest | ChainManifest> =>
  kind === 'chain' ? HISTORY : SETS;

/**
 * Reads a manifest and checks that its bytes are the signed ones. Needs no public key: the signature's name has the
 * digest. Undefined if there is no such manifest. Rejects with `ChainDamaged`.
 */
export async function readSealedManifest<M extends ManifestFields>(
  vault: Vault,
  log: ManifestLog<M>,
  node: string,
  seq: number,
): Promise<Document<M> | undefined> {
  return (await readManifestRequiringSignatureFile(vault, log, node, seq, (key) => vault.stat(key)))?.link;
}

/** Like `readSealedManifest`, but also reads the signature, in the same number of requests. */
export function readSealedManifestWithSignature<M extends ManifestFields>(
  vault: Vault,
  log: ManifestLog<M>,
  node: string,
  seq: number,
): Promise<{ readonly link: Document<M>; readonly signature: Uint8Array } | undefined> {
  return readManifestRequiringSignatureFile(vault, log, node, seq, (key) => vault.get(key));
}

async function readManifestRequiringSignatureFile<M extends ManifestFields, S>(
  vault: Vault,
  log: ManifestLog<M>,
  node: string,
  seq: number,
  loadSignature: (key: string) => Promise<S | undefined>,
): Promise<{ link: Document<M>; signature: S } | undefined> {
  const key = log.getKey(node, seq);
  try {
    const link = await readDocument(vault, key, log.schema);
    if (link === undefined) return undefined;
    const signature = await loadSignature(getSignatureKey(key, link.sha256));
    if (signature !== undefined) return { link, signature };
  } catch (error) {
    if (error instanceof NotADocument) throw await buildChainDamagedError(vault, node, key, error);
    throw error;
  }
  throw await buildChainDamagedError(vault, node, key);
}

/** Number of the newest manifest; 0 if there is none. */
export const findHeadSeq = (vault: Vault, log: Pick<typeof SETS, 'getPrefix'>, node: string): Promise<number> =>
  findNewestNumber(vault, toLog(log.getPrefix(node)));

/** The newest manifest of a log. Undefined if there is none. Rejects with `ChainDamaged`. */
export async function readHeadManifest<M extends ManifestFields>(
  vault: Vault,
  log: ManifestLog<M>,
  node: string,
): Promise<Document<M> | undefined> {
  const head = await findHeadSeq(vault, log, node);
  return head === 0 ? undefined : readSealedManifest(vault, log, node, head);
}

/** Finds a slot's manifest among those after the given number. Rejects with `ChainDamaged` at a damaged one. */
export async function findSlotManifest<M extends ManifestFields>(
  vault: Vault,
  log: ManifestLog<M>,
  { node, slot }: { readonly node: string; readonly slot: string },
  afterSeq: number,
): Promise<Document<M> | undefined> {
  for (let seq = afterSeq + 1; ; seq++) {
    const manifest = await readSealedManifest(vault, log, node, seq);
    if (manifest === undefined || manifest.value.slot === slot) return manifest;
  }
}

async function buildChainDamagedError(vault: Vault, node: string, key: string, cause?: NotADocument) {
  const digests: string[] = [];
  const stem = key.replace(/\.json$/, '-');
  for await (const { key: signature } of vault.list(stem)) digests.push(signature.slice(stem.length, -'.sig'.length));
  const known = digests.length === 0 ? '' : `; the original file has the SHA-256 ${digests.join(' or ')}`;
  return new ChainDamaged(
    `${key} has changed since it was stored, so no new manifest can follow it${known}`,
    `Put the original file back, from the second vault or an older version of the object. If no copy is left, use a new vault, or another name than ${node}.`,
    cause === undefined ? {} : { cause },
  );
}
