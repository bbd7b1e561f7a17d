import { createHash } from 'node:crypto';
import { defineError } from '../core/errors.ts';
import type { ByteFilter, Encryption } from '../core/ports.ts';
import { isInPieces, Pieces } from '../core/sets/pieces.ts';
import type { Artifact, Encoding } from '../core/sets/receipts.ts';
import type { Vault } from '../core/vault.ts';
import { freeing } from '../io/chunks.ts';
import { sha256 } from '../io/digest.ts';
import { compressing, decompressing } from './compression.ts';
import { parseDocument } from './documents.ts';
import { paced } from './pace.ts';

const ANOTHER_SET = 'Use another set; `ledgerhold verify --all` says which are good.';

/** The stored object differs from its receipt. */
export const ArtifactDamaged = defineError(
  'ArtifactDamaged',
  'violation',
  (key: string, why: string, { remedy = ANOTHER_SET, ...options }: ErrorOptions & { remedy?: string } = {}) => [
    `artifact ${key} is damaged: ${why}`,
    remedy,
    options,
  ],
);

/** An encrypted artifact cannot be opened without an identity. */
export const IdentityNeeded = defineError('IdentityNeeded', 'usage', (key: string, encoding: Encoding) => [
  `artifact ${key} is encrypted (${encoding})`,
  encoding === 'kms-envelope-v1'
    ? 'Use --identity kms, with the credentials of somebody who may decrypt with the key.'
    : 'Give the identity that opens it, with --identity FILE.',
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
  const { content, compress, encryption, bytesPerSecond, signal } = options;
  let size = 0;
  const count = (bytes: Uint8Array) => {
    size += bytes.length;
    options.onBytes?.(size);
  };
  const captured = tapped(bytesPerSecond === undefined ? source : paced(source, bytesPerSecond, signal), count);
  const compressed = compress === 'none' ? captured : freeing(compressing(compress)(captured));
  const encrypted = encryption.filter(options.context)(compressed);
  const sealed = encryption.encoding === undefined ? encrypted : freeing(encrypted);
  const stored = await vault.writeOnce(key, sealed, signal);
  const encodings = [compress === 'none' ? undefined : compress, encryption.encoding].filter(isGiven);
  return { ...stored, content, encodings, plain: { size } };
}

const isGiven = (encoding: Encoding | undefined): encoding is Encoding => encoding !== undefined;

/** Passes all bytes on, and shows each piece to `look`. `atEnd` may throw to fail the stream. */
async function* tapped(
  source: AsyncIterable<Uint8Array>,
  look: (bytes: Uint8Array) => void,
  atEnd?: () => void,
): AsyncGenerator<Uint8Array, void> {
  for await (const bytes of source) {
    look(bytes);
    yield bytes;
  }
  atEnd?.();
}

/**
 * The bytes as they were captured. The stored bytes are hashed while they are read: if they differ from the receipt,
 * the stream fails with `ArtifactDamaged`, at its end at the latest. Throws `IdentityNeeded` at once if the artifact is
 * encrypted and `decrypt` is missing.
 */
export function openArtifact(vault: Vault, artifact: Artifact, decrypt?: ByteFilter): AsyncIterable<Uint8Array> {
  const { key, encodings, plain } = artifact;
  const filters = encodings.toReversed().map((encoding) => decoding(key, encoding, decrypt));
  const stored = isInPieces(artifact) ? joined(vault, artifact, decrypt) : verified(vault.read(key), artifact);
  const hash = plain.sha256 === undefined ? undefined : createHash('sha256');
  let size = 0;
  const opened = filters.reduce<AsyncIterable<Uint8Array>>((bytes, filter) => filter(bytes), stored);
  const count = (bytes: Uint8Array) => {
    hash?.update(bytes);
    size += bytes.length;
  };
  return tapped(opened, count, () => {
    if (size !== plain.size) throw new ArtifactDamaged(key, `it holds ${size} bytes, not ${plain.size}`);
    if (hash?.digest('hex') !== plain.sha256)
      throw new ArtifactDamaged(key, 'the SHA-256 of what it holds is different');
  });
}

async function* joined(vault: Vault, artifact: Artifact, decrypt?: ByteFilter): AsyncGenerator<Uint8Array, void> {
  for (const piece of await readPieces(vault, artifact)) yield* openArtifact(vault, piece, decrypt);
}

/** Enough for a hundred thousand pieces. */
const MAX_LIST_BYTES = 64 * 2 ** 20;

/** The pieces of an artifact in their order; none if it is stored as a whole. Rejects with `ArtifactDamaged`. */
export async function readPieces(
  vault: Vault,
  { key, sha256: sealed }: Pick<Artifact, 'key' | 'sha256'>,
): Promise<Pieces['pieces']> {
  if (!isInPieces({ key })) return [];
  const bytes = await vault.get(key, MAX_LIST_BYTES);
  if (bytes === undefined) throw new ArtifactDamaged(key, 'it is missing');
  if (sha256(bytes) !== sealed) throw new ArtifactDamaged(key, 'its SHA-256 is different');
  return parseDocument(key, bytes, Pieces).pieces;
}

function verified(source: AsyncIterable<Uint8Array>, { key, size, sha256 }: Artifact): AsyncIterable<Uint8Array> {
  const hash = createHash('sha256');
  let read = 0;
  const count = (bytes: Uint8Array) => {
    hash.update(bytes);
    read += bytes.length;
  };
  return tapped(source, count, () => {
    if (read !== size) throw new ArtifactDamaged(key, `it has ${read} bytes, not ${size}`);
    if (hash.digest('hex') !== sha256) throw new ArtifactDamaged(key, 'its SHA-256 is different');
  });
}

function decoding(key: string, encoding: Encoding, decrypt: ByteFilter | undefined): ByteFilter {
  if (encoding === 'zstd' || encoding === 'gzip') {
    return decompressing(
      encoding,
      (cause) => new ArtifactDamaged(key, `it is not complete ${encoding} data`, { cause }),
    );
  }
  if (decrypt === undefined) throw new IdentityNeeded(key, encoding);
  return decrypt;
}
