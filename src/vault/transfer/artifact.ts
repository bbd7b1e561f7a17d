import { createHash } from 'node:crypto';
import { defineError, LedgerholdError } from '#core/errors.ts';
import { DAMAGE_ERRORS } from '#core/evidence/record.ts';
import { type SizeLimit } from '#core/parsing/stored-limits.ts';
import type { ByteFilter, Decryption, Encryption } from '#core/ports.ts';
import { ChunkList, isChunked } from '#core/sets/chunks.ts';
import type { Artifact, Encoding } from '#core/sets/receipts.ts';
import type { ReadOptions, Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { tapSha256 } from '#io/crypto/hash-stream.ts';
import { freeChunksAfterUse } from '#io/streams/chunks.ts';
import { parseCanonicalDocument } from '../logs/documents.ts';
import { createCompressor, createDecompressor } from './compression.ts';
import { throttleStream } from './throttle.ts';

const USE_ANOTHER_SET_REMEDY = 'Use another backup; `ledgerhold verify --all` says which are good.';

/** The stored object differs from its receipt. */
export const ArtifactDamaged = defineError(
  'ArtifactDamaged',
  { kind: 'violation', means: 'absent' },
  (
    key: string,
    why: string,
    { remedy = USE_ANOTHER_SET_REMEDY, ...options }: ErrorOptions & { remedy?: string } = {},
  ) => [`file ${key} is damaged: ${why}`, remedy, options],
);

/** An encrypted artifact cannot be opened without an identity. */
export const IdentityNeeded = defineError('IdentityNeeded', 'usage', (key: string, encoding: Encoding) => [
  `${key} is encrypted, and no key was given`,
  encoding === 'kms-envelope-v1'
    ? 'Use --identity kms, with the credentials of somebody who may decrypt with the key.'
    : 'Give the decryption key with --identity FILE.',
]);

export interface StoreOptions {
  /** Becomes `Artifact.content`. */
  readonly content: string;
  readonly compress: 'zstd' | 'gzip' | 'none';
  readonly encryption: Encryption;
  /** Bound to the bytes by encryptions that support it, such as KMS. */
  readonly context: Readonly<Record<string, string>>;
  /** Limit for reading the source. Absent: no limit. */
  readonly bytesPerSecond?: number;
  readonly signal?: AbortSignal;
  /** Called with the number of source bytes read so far. */
  readonly onBytes?: (bytes: number) => void;
}

/**
 * Stores a stream in one pass: counts, compresses, encrypts and hashes it, and writes it once. Memory use does not
 * depend on its length. Rejects like `Vault.writeOnce`, or with the error of the source; then nothing is stored.
 */
export async function storeArtifact(
  vault: Vault,
  key: string,
  source: AsyncIterable<Uint8Array>,
  options: StoreOptions,
): Promise<Artifact> {
  const { content, compress, encryption, bytesPerSecond = Infinity, signal } = options;
  let size = 0;
  const countSourceBytes = (bytes: Uint8Array) => {
    size += bytes.length;
    options.onBytes?.(size);
  };
  const captured = tapStream(
    bytesPerSecond === Infinity ? source : throttleStream(source, bytesPerSecond, signal),
    countSourceBytes,
  );
  const compressed = compress === 'none' ? captured : freeChunksAfterUse(createCompressor(compress)(captured));
  const encrypted = encryption.filter(options.context)(compressed);
  const sealed = encryption.encoding === undefined ? encrypted : freeChunksAfterUse(encrypted);
  const stored = await vault.writeOnce(key, sealed, signal);
  const encodings = [compress === 'none' ? undefined : compress, encryption.encoding].filter(
    (each) => each !== undefined,
  );
  return { ...stored, content, encodings, plain: { size } };
}

/** Passes the stream through and calls `onChunk` for each chunk. `atEnd` may throw to fail the stream. */
export async function* tapStream(
  source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  onChunk: (bytes: Uint8Array) => void,
  atEnd?: () => void,
): AsyncGenerator<Uint8Array, void> {
  for await (const bytes of source) {
    onChunk(bytes);
    yield bytes;
  }
  atEnd?.();
}

/**
 * The bytes as they were captured. The stored bytes are hashed while they are read: if they differ from the receipt,
 * the stream fails with `ArtifactDamaged`, at its end at the latest. Throws `IdentityNeeded` at once if the artifact is
 * encrypted and `decrypt` is missing. A reader that retains no chunk saves a third of the CPU time with `reuseBuffer`.
 */
export function openDecodedArtifactStream(
  vault: Vault,
  artifact: Artifact,
  decrypt?: Decryption,
  { reuseBuffer = false }: ReadOptions = {},
): AsyncIterable<Uint8Array> {
  const { key, encodings, plain } = artifact;
  const filters = encodings.toReversed().map((encoding) => createDecoder(key, encoding, decrypt, reuseBuffer));
  const stored = isChunked(artifact)
    ? streamDecodedChunks(vault, artifact, decrypt, { reuseBuffer })
    : verifyStoredStream(vault.read(key, undefined, { reuseBuffer: reuseBuffer || filters.length > 0 }), artifact);
  const hash = plain.sha256 === undefined ? undefined : createHash('sha256');
  let size = 0;
  const opened = filters.reduce<AsyncIterable<Uint8Array>>((bytes, filter) => filter(bytes), stored);
  const measureBytes = (bytes: Uint8Array) => {
    hash?.update(bytes);
    size += bytes.length;
  };
  const checked = tapStream(opened, measureBytes, () => {
    if (size !== plain.size) throw new ArtifactDamaged(key, `it holds ${size} bytes, not ${plain.size}`);
    if (hash?.digest('hex') !== plain.sha256)
      throw new ArtifactDamaged(key, 'the SHA-256 of what it holds is different');
  });
  if (vault.onFileCheck === undefined) return checked;
  return reportFileCheck(vault, key, checked, encodings.at(-1) === 'age' ? decrypt?.recipients : undefined);
}

export function reportIfDamaged(vault: Vault, file: string, error: unknown): void {
  if (!(error instanceof LedgerholdError) || !DAMAGE_ERRORS.includes(error.name)) return;
  // oxlint-disable-next-line ledgerhold/no-message-search -- only avoids printing it twice
  const text = error.message.includes(file) ? error.message : `${file}: ${error.message}`;
  vault.onFileCheck?.({ file, outcome: 'damaged', text });
}

async function* reportFileCheck(
  vault: Vault,
  file: string,
  source: AsyncIterable<Uint8Array>,
  recipients: readonly string[] | undefined,
): AsyncGenerator<Uint8Array, void> {
  let isOpen = false;
  try {
    for await (const bytes of source) {
      if (!isOpen && recipients) vault.onFileCheck?.({ file, outcome: 'opened', recipients });
      isOpen = true;
      yield bytes;
    }
    vault.onFileCheck?.({ file, outcome: 'whole' });
  } catch (error) {
    const isLocked = error instanceof LedgerholdError && error.name === 'WrongIdentity';
    if (isLocked && recipients) vault.onFileCheck?.({ file, outcome: 'locked' });
    reportIfDamaged(vault, file, error);
    // Decryption does not know which file it reads.
    if (isLocked || (error instanceof LedgerholdError && error.name === 'AgeDamaged'))
      error.message = `${file}: ${error.message}`;
    throw error;
  }
}

async function* streamDecodedChunks(
  vault: Vault,
  artifact: Artifact,
  decrypt: ByteFilter | undefined,
  options: ReadOptions,
): AsyncGenerator<Uint8Array, void> {
  for (const chunk of await readChunkList(vault, artifact))
    yield* openDecodedArtifactStream(vault, chunk, decrypt, options);
}

/** Enough for a list of 100,000 chunks. */
export const CHUNK_LIST_LIMIT: SizeLimit = {
  name: 'a list of chunks',
  maxBytes: 64 * 2 ** 20,
  remedy:
    'Earlier backups are not affected. Move files that are not the node’s out of its folder, or back up its volume instead.',
};

/** Returns an artifact's chunks in order; none if it is stored as one object. Rejects with `ArtifactDamaged`. */
export async function readChunkList(
  vault: Vault,
  { key, sha256: sealed }: Pick<Artifact, 'key' | 'sha256'>,
): Promise<ChunkList['pieces']> {
  if (!isChunked({ key })) return [];
  const bytes = await vault.get(key, CHUNK_LIST_LIMIT.maxBytes);
  if (bytes === undefined) throw new ArtifactDamaged(key, 'it is missing');
  if (sha256(bytes) !== sealed) throw new ArtifactDamaged(key, 'its SHA-256 is different');
  return parseCanonicalDocument(key, bytes, ChunkList).pieces;
}

function verifyStoredStream(
  source: AsyncIterable<Uint8Array>,
  { key, size, sha256 }: Artifact,
): AsyncIterable<Uint8Array> {
  const assertUnchanged = (digest: string, read: number): void => {
    if (read !== size) throw new ArtifactDamaged(key, `it has ${read} bytes, not ${size}`);
    if (digest !== sha256) throw new ArtifactDamaged(key, 'its SHA-256 is different');
  };
  return tapSha256(source, assertUnchanged, size);
}

function createDecoder(
  key: string,
  encoding: Encoding,
  decrypt: ByteFilter | undefined,
  freesChunks: boolean,
): ByteFilter {
  if (encoding === 'zstd' || encoding === 'gzip') {
    const decompress = createDecompressor(
      encoding,
      (cause) => new ArtifactDamaged(key, `it is not complete ${encoding} data`, { cause }),
    );
    return freesChunks ? (source) => freeChunksAfterUse(decompress(source)) : decompress;
  }
  if (decrypt === undefined) throw new IdentityNeeded(key, encoding);
  return decrypt;
}
