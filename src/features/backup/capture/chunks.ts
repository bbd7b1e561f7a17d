import { toCanonicalBytes } from '#core/canonical.ts';
import type { Sha256 } from '#core/names.ts';
import { assertStorable } from '#core/parsing/stored-limits.ts';
import { CHUNK_LIST_SUFFIX, ChunkList, type ChunkSizes } from '#core/sets/chunks.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { KeyTaken, type Vault } from '#core/vault.ts';
import { mapAbortable } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { withoutV8NewSpaceGrowth } from '#io/system/new-space.ts';
import type { ArtifactChunk } from '#protocols/contracts/fetched.ts';
import { getChunkKey, getChunksPrefix } from '#vault/layout/layout.ts';
import { parseCanonicalDocument } from '#vault/logs/documents.ts';
import { readTombstone } from '#vault/logs/manifests.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { CHUNK_LIST_LIMIT, storeArtifact } from '#vault/transfer/artifact.ts';
import { type ArtifactFormat, getStoreOptions, type StorageOrder, type StoragePorts } from './database-capture.ts';

type StoredChunk = ChunkList['pieces'][number];

/** Chunks of the node's newest set that can be reused, keyed by the `same` value that identifies their input. */
export type ReusableChunks = ReadonlyMap<string, StoredChunk>;

/**
 * Reads the chunks that a new set can reuse. They must be encrypted to the same `recipients`, and still be in the
 * vault, undamaged.
 */
export async function readReusableChunks(
  vault: Vault,
  { node, component }: Pick<StorageOrder, 'node' | 'component'>,
  recipients: Sha256,
): Promise<ReusableChunks> {
  const list = await readNewestChunkList(vault, node, component);
  if (list?.recipients !== recipients) return new Map();
  const sizes = new Map<string, number>();
  for await (const { key, size } of vault.list(getChunksPrefix(node))) sizes.set(key, size);
  // Damage only keeps a chunk from being reused, so a record by any key of the vault will do.
  for (const { file } of (await readEvidenceWithKeys(vault, [], node, new Date(0))).damage) sizes.delete(file);
  const isStoredWithSameSize = ({ key, size }: StoredChunk) => sizes.get(key) === size;
  return new Map(
    list.pieces.flatMap((chunk) =>
      chunk.same !== undefined && isStoredWithSameSize(chunk) ? [[chunk.same, chunk]] : [],
    ),
  );
}

/** Reads the chunk list of the newest set with this component. Undefined if that set has expired or has no chunks. */
async function readNewestChunkList(vault: Vault, node: string, component: string): Promise<ChunkList | undefined> {
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    const [artifact] = value.components.find((each) => each.component === component)?.artifacts ?? [];
    if (artifact === undefined) continue;
    // Retention keeps the newest sets, so an expired set is too old for its chunks to be reused.
    if (!artifact.key.endsWith(CHUNK_LIST_SUFFIX) || (await readTombstone(vault, node, value.seq)) !== undefined)
      return undefined;
    return readOrAddFinding([], artifact.key, async () => {
      const bytes = await vault.get(artifact.key, artifact.size);
      return bytes === undefined ? undefined : parseCanonicalDocument(artifact.key, bytes, ChunkList);
    });
  }
  return undefined;
}

interface ChunkOptions extends ArtifactFormat {
  readonly earlier: ReusableChunks;
  readonly recipients: Sha256;
  /** Called with the number of bytes so far, including those of reused chunks. */
  readonly onBytes?: (bytes: number) => void;
  /** Called when all chunks are stored. */
  readonly onStored?: (size: ChunkSizes) => void;
}

/** One chunk is read while the disk still writes the previous one. More would use memory without saving time. */
const CHUNK_CONCURRENCY = 2;

/** Stores an artifact in chunks, and reuses those of an earlier set. See `src/core/sets/chunks.ts`. */
export async function storeChunks(
  ports: StoragePorts,
  order: StorageOrder,
  chunks: Iterable<ArtifactChunk>,
  { earlier, recipients, onBytes, onStored, ...form }: ChunkOptions,
): Promise<Artifact> {
  let read = 0;
  let bytesAdded = 0;
  const storeOrReuseChunk = async (
    { same, bytes }: ArtifactChunk,
    index: number,
    signal: AbortSignal,
  ): Promise<StoredChunk> => {
    const known = same === undefined ? undefined : earlier.get(same);
    if (known !== undefined) {
      read += known.plain.size;
      return known;
    }
    const { name, options } = getStoreOptions(ports, order, { ...form, signal });
    const key = getChunkKey(order, `${order.component}-${String(index + 1).padStart(6, '0')}${name}`);
    let before = 0;
    const onChunkBytes = (chunkBytesSoFar: number) => {
      read += chunkBytesSoFar - before;
      before = chunkBytesSoFar;
      onBytes?.(read);
    };
    const chunk = await storeArtifact(ports.vault, key, bytes(), { ...options, onBytes: onChunkBytes });
    bytesAdded += chunk.size;
    return { ...chunk, ...(same !== undefined && { same }) };
  };
  // No job may outlive a failure: the caller then restarts a service that writes to these files.
  const stored = await withoutV8NewSpaceGrowth(() =>
    mapAbortable([...chunks], storeOrReuseChunk, CHUNK_CONCURRENCY, { signal: form.signal }),
  );
  onStored?.({ bytesStored: stored.reduce((sum, chunk) => sum + chunk.size, 0), bytesAdded });
  const list = toCanonicalBytes(ChunkList.parse({ format: 'ledgerhold/pieces/1', recipients, pieces: stored }));
  const key = `${order.prefix}${order.component}${form.name}${CHUNK_LIST_SUFFIX}`;
  assertStorable(key, list.length, CHUNK_LIST_LIMIT);
  if (!(await ports.vault.putOnce(key, list))) throw new KeyTaken(key);
  const written = { key, size: list.length, sha256: sha256(list) };
  return { ...written, content: form.content, encodings: [], plain: { size: read } };
}
