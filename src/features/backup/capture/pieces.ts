import { toCanonicalBytes } from '../../../core/canonical.ts';
import type { Sha256 } from '../../../core/names.ts';
import { CHUNK_LIST_SUFFIX, ChunkList, type ChunkSizes } from '../../../core/sets/chunks.ts';
import type { Artifact } from '../../../core/sets/receipts.ts';
import { KeyTaken, type Vault } from '../../../core/vault.ts';
import { sha256 } from '../../../io/digest.ts';
import { withoutNewSpaceGrowth } from '../../../io/new-space.ts';
import type { ArtifactChunk } from '../../../protocols/fetched.ts';
import { storeArtifact } from '../../../vault/artifact.ts';
import { mapConcurrent } from '../../../vault/concurrency.ts';
import { parseDocument } from '../../../vault/documents.ts';
import { getChunkKey, getChunksPrefix } from '../../../vault/layout.ts';
import { readTombstone } from '../../../vault/manifests.ts';
import { readManifestsNewestFirst } from '../../../vault/sets/newest.ts';
import { readOrAddFinding } from '../../../vault/verify-log.ts';
import { type CapturePorts, type Form, storedAs, type TakenOrder } from './database-capture.ts';

type StoredPiece = ChunkList['pieces'][number];

/** Pieces of the node's newest set that can be used again, by what they were made of. */
export type EarlierPieces = ReadonlyMap<string, StoredPiece>;

/** `recipients`: only for the same ones a piece is of use. */
export async function earlierPieces(
  vault: Vault,
  { node, component }: Pick<TakenOrder, 'node' | 'component'>,
  recipients: Sha256,
): Promise<EarlierPieces> {
  const list = await newestList(vault, node, component);
  if (list?.recipients !== recipients) return new Map();
  const sizes = new Map<string, number>();
  for await (const { key, size } of vault.list(getChunksPrefix(node))) sizes.set(key, size);
  const isThere = ({ key, size }: StoredPiece) => sizes.get(key) === size;
  return new Map(
    list.pieces.flatMap((piece) => (piece.same !== undefined && isThere(piece) ? [[piece.same, piece]] : [])),
  );
}

/** Undefined if the newest set with the component has expired, or was not stored in pieces. */
async function newestList(vault: Vault, node: string, component: string): Promise<ChunkList | undefined> {
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    const [artifact] = value.components.find((each) => each.component === component)?.artifacts ?? [];
    if (artifact === undefined) continue;
    // Retention keeps the newest sets, so one that has expired is too old.
    if (!artifact.key.endsWith(CHUNK_LIST_SUFFIX) || (await readTombstone(vault, node, value.seq)) !== undefined)
      return undefined;
    return readOrAddFinding([], artifact.key, async () => {
      const bytes = await vault.get(artifact.key, artifact.size);
      return bytes === undefined ? undefined : parseDocument(artifact.key, bytes, ChunkList);
    });
  }
  return undefined;
}

interface PiecesForm extends Form {
  readonly earlier: EarlierPieces;
  readonly recipients: Sha256;
  /** Called with the number of bytes so far, with those of earlier pieces. */
  readonly onBytes?: (bytes: number) => void;
  /** Called when all pieces are stored. */
  readonly onStored?: (size: ChunkSizes) => void;
}

/** One piece is read while the disk still writes the last one. More would take memory, and no less time. */
const AT_ONCE = 2;

/** Stores an artifact in pieces, and uses earlier ones again. See `src/core/sets/chunks.ts`. */
export async function storePieces(
  ports: CapturePorts,
  order: TakenOrder,
  pieces: Iterable<ArtifactChunk>,
  { earlier, recipients, onBytes, onStored, ...form }: PiecesForm,
): Promise<Artifact> {
  let read = 0;
  let bytesAdded = 0;
  const store = async ({ same, bytes }: ArtifactChunk, index: number, signal: AbortSignal): Promise<StoredPiece> => {
    const known = same === undefined ? undefined : earlier.get(same);
    if (known !== undefined) {
      read += known.plain.size;
      return known;
    }
    const { name, options } = storedAs(ports, order, { ...form, signal });
    const key = getChunkKey(order, `${order.component}-${String(index + 1).padStart(6, '0')}${name}`);
    let before = 0;
    const count = (now: number) => {
      read += now - before;
      before = now;
      onBytes?.(read);
    };
    const piece = await storeArtifact(ports.vault, key, bytes(), { ...options, onBytes: count });
    bytesAdded += piece.size;
    return { ...piece, ...(same !== undefined && { same }) };
  };
  const stored = await withoutNewSpaceGrowth(() => allOrNone([...pieces], store, form.signal));
  onStored?.({ bytesStored: stored.reduce((sum, piece) => sum + piece.size, 0), bytesAdded });
  const list = toCanonicalBytes(ChunkList.parse({ format: 'ledgerhold/pieces/1', recipients, pieces: stored }));
  const key = `${order.prefix}${order.component}${form.name}${CHUNK_LIST_SUFFIX}`;
  if (!(await ports.vault.putOnce(key, list))) throw new KeyTaken(key);
  const written = { key, size: list.length, sha256: sha256(list) };
  return { ...written, content: form.content, encodings: [], plain: { size: read } };
}

/** Ends all others before it rejects: then a service is started, and writes into the files. */
async function allOrNone<T, R>(
  items: readonly T[],
  work: (item: T, index: number, signal: AbortSignal) => Promise<R>,
  signal: AbortSignal = AbortSignal.any([]),
): Promise<R[]> {
  const failed = new AbortController();
  const either = AbortSignal.any([signal, failed.signal]);
  const running = new Set<Promise<R>>();
  try {
    return await mapConcurrent(
      items.entries(),
      ([index, item]) => {
        const job = work(item, index, either);
        running.add(job);
        return job.finally(() => running.delete(job));
      },
      AT_ONCE,
    );
  } catch (error) {
    failed.abort(error);
    await Promise.allSettled(running);
    throw error;
  }
}
