import { bytesOfSet } from '../../core/sets/pieces.ts';
import type { Vault } from '../../core/vault.ts';
import type { Document } from '../documents.ts';
import { manifestKey, signatureKey } from '../layout.ts';
import { manifestSeqs, readManifest, type StoredManifest } from '../manifests.ts';
import { orFinding } from '../prove-links.ts';
import { checkSigned, type Trust } from '../trust.ts';

/** A node's manifests, newest first, each read when it is asked for. Skips damaged ones, and proves nothing. */
export async function* newestFirst(vault: Vault, node: string): AsyncIterable<StoredManifest> {
  for (const seq of (await manifestSeqs(vault, node)).toReversed()) {
    const manifest = await orFinding([], manifestKey(node, seq), () => readManifest(vault, node, seq));
    if (manifest !== undefined) yield manifest;
  }
}

/** Whether a scheduled slot has a set. */
export const isSealed = (vault: Vault, node: string, slot: string): Promise<boolean> =>
  hasSlot(newestFirst(vault, node), slot);

/** Fields of manifests of sets and of histories. */
interface Sealed {
  readonly slot: string;
  readonly sealedAt: string;
  readonly signer: string;
}

/** Whether one of the manifests, newest first, belongs to a scheduled slot. Stops at older ones. */
export async function hasSlot(manifests: AsyncIterable<Document<Sealed>>, slot: string): Promise<boolean> {
  for await (const { value } of manifests) {
    if (value.slot === slot) return true;
    if (Date.parse(value.sealedAt) < Date.parse(slot)) return false;
  }
  return false;
}

/** The first manifest, newest first, that was sealed after `since`, is signed by a trusted key and passes `accepts`. */
export async function newestGood<M extends Sealed>(
  vault: Vault,
  manifests: AsyncIterable<Document<M>>,
  trust: Trust,
  since: Date,
  accepts: (value: M) => boolean = () => true,
): Promise<Document<M> | undefined> {
  for await (const manifest of manifests) {
    const { value, key, bytes } = manifest;
    if (Date.parse(value.sealedAt) < since.getTime()) return undefined;
    if (!accepts(value)) continue;
    const signature = await checkSigned(vault, trust, value.signer, bytes, (digest) => signatureKey(key, digest));
    if (signature === 'good') return manifest;
  }
  return undefined;
}

/** The newest set after `since` that is signed by a trusted key and has a proven order. */
export const newestProven = (
  vault: Vault,
  node: string,
  trust: Trust,
  since: Date,
): Promise<StoredManifest | undefined> =>
  newestGood(vault, newestFirst(vault, node), trust, since, ({ verdict }) => verdict.status === 'proven');

/** What the newest set has added to the vault, in bytes: about as much as the next set needs. Undefined if there is no set. */
export async function newestSize(vault: Vault, node: string): Promise<number | undefined> {
  for await (const { value } of newestFirst(vault, node)) return bytesOfSet(value, 'bytesAdded');
  return undefined;
}
