import { type ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import { ignoreError } from '#core/errors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ColdObject, NoSuchKey, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';
import { getChainFileKey } from '../layout/layout.ts';
import { readIfCited } from '../logs/documents.ts';
import { tapStream } from '../transfer/artifact.ts';
import { readChunksOrAddFinding } from './verify-files.ts';

/** An object that must be in a vault before the manifest that cites it. Manifests give no size for documents. */
export interface CitedObject {
  readonly key: string;
  readonly sha256: string;
  readonly size?: number;
}

/**
 * Lists what a manifest cites, directly or through a chunk list or record in `vault`. A list or record that cannot be
 * read adds nothing: it is cited itself, so its digest shows the damage. An expired backup has only receipts.
 */
export async function listCitedObjects(
  vault: Vault,
  manifest: Manifest | ChainManifest,
  isExpired = false,
): Promise<CitedObject[]> {
  if ('records' in manifest) {
    const files = await mapConcurrent(manifest.records, async (record) => {
      const { file } = (await readIfCited(vault, record, ChainRecord).catch(ignoreError(ColdObject))) ?? {};
      return file ? { key: getChainFileKey(manifest.node, file.name), sha256: file.sha256, size: file.size } : [];
    });
    return [...files.flat(), ...manifest.records, manifest.agreement];
  }
  const receipts = manifest.components.flatMap(({ start, end }) => [start, end]);
  const artifacts = isExpired ? [] : manifest.components.flatMap((each) => each.artifacts);
  const chunks = await mapConcurrent(artifacts, (artifact) => readChunksOrAddFinding(vault, artifact, []));
  return [...new Map([...chunks.flat(), ...artifacts, ...receipts].map((each) => [each.key, each])).values()];
}

/** The SHA-256 of an object; undefined if it is missing. */
export async function hashObject(
  vault: Pick<Vault, 'read'>,
  key: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const bytes = tapStream(vault.read(key, undefined, { reuseBuffer: true }), () => signal?.throwIfAborted());
  return computeStreamSha256(bytes).catch(ignoreError(NoSuchKey));
}
