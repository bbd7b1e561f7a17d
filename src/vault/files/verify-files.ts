import type { ChunkList } from '#core/sets/chunks.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { tapSha256 } from '#io/crypto/hash-stream.ts';
import { toColdFindings } from '../access/cold.ts';
import { getChunksPrefix } from '../layout/layout.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { ArtifactDamaged, readChunkList } from '../transfer/artifact.ts';

/** Reads an artifact's chunks; none if it is stored as one object. A damaged chunk list is added to `findings`. */
export async function readChunksOrAddFinding(
  vault: Vault,
  artifact: Pick<Artifact, 'key' | 'sha256'>,
  findings: Finding[],
): Promise<ChunkList['pieces']> {
  const { key } = artifact;
  try {
    return (await readOrAddFinding(findings, key, () => readChunkList(vault, artifact))) ?? [];
  } catch (error) {
    if (!(error instanceof ArtifactDamaged)) throw error;
    findings.push(createViolation('BYTES_CHANGED', key, error.message));
    return [];
  }
}

/** Returns the artifacts, each followed by its chunks. Chunks outside the node's chunk folder become findings. */
export async function listArtifactsWithTheirChunks<Part extends { readonly artifact: Artifact }>(
  vault: Vault,
  parts: readonly Part[],
  findings: Finding[],
): Promise<Part[]> {
  const all: Part[] = [];
  for (const part of parts) {
    const chunks = await readChunksOrAddFinding(vault, part.artifact, findings);
    findings.push(...verifyTotalSize(part.artifact, chunks));
    const [, node = ''] = part.artifact.key.split('/');
    const isNodeChunk = ({ key }: Pick<Artifact, 'key'>): boolean => key.startsWith(getChunksPrefix(node));
    for (const { key } of chunks.filter((chunk) => !isNodeChunk(chunk))) {
      findings.push(
        createViolation('ARTIFACT_FOREIGN', key, `${key} is not a chunk of ${node}: ${part.artifact.key} lists it`),
      );
    }
    all.push(part, ...chunks.filter(isNodeChunk).map(({ same: _, ...artifact }) => ({ ...part, artifact })));
  }
  return all;
}

function verifyTotalSize({ key, plain }: Artifact, chunks: ChunkList['pieces']): Finding[] {
  const total = chunks.reduce((sum, chunk) => sum + chunk.plain.size, 0);
  if (chunks.length === 0 || total === plain.size) return [];
  return [
    createViolation('PLAIN_WRONG', key, `the chunks in ${key} hold ${total} bytes, but its receipt says ${plain.size}`),
  ];
}

/** The sizes of all objects under a prefix. One listing replaces a request for each. */
export async function listObjectSizes(vault: Vault, prefix: string): Promise<ReadonlyMap<string, number>> {
  const sizes = new Map<string, number>();
  for await (const { key, size } of vault.list(prefix)) sizes.set(key, size);
  return sizes;
}

export function verifySize(
  { key, size }: Pick<Artifact, 'key' | 'size'>,
  sizes: ReadonlyMap<string, number>,
): Finding[] {
  const found = sizes.get(key);
  if (found === size) return [];
  const text = found === undefined ? `${key} is missing` : `${key} has ${found} bytes, but ${size} were stored`;
  return [createViolation(found === undefined ? 'ARTIFACT_MISSING' : 'ARTIFACT_CUT', key, text)];
}

type StoredFile = Pick<Artifact, 'key' | 'sha256'> & { readonly size?: number | undefined };

/**
 * Runs a check of files, unless an interrupted verification has passed it, and they have not changed since.
 * `subject` has all else that the result depends on.
 */
export type ResumeCheck = (
  options: BytesOptions,
  files: readonly StoredFile[],
  subject: unknown,
  check: () => Promise<Finding[]>,
) => Promise<Finding[]>;

/** Runs the check of one file through `options.resume`, if there is one. */
export const resumeFileCheck = <File extends StoredFile>(
  check: (file: File, options: BytesOptions) => Promise<Finding[]>,
  file: File,
  options: BytesOptions,
): Promise<Finding[]> => options.resume?.(options, [file], file, () => check(file, options)) ?? check(file, options);

export interface BytesOptions {
  readonly vault: Vault;
  readonly signal?: AbortSignal;
  readonly onBytes?: (count: number, about: string) => void;
  readonly resume?: ResumeCheck | undefined;
}

/** Reads a stored artifact as a stream and compares its digest. */
export async function verifyStoredSha256({ key, sha256, size }: StoredFile, options: BytesOptions): Promise<Finding[]> {
  let found: string | undefined;
  try {
    const stored = options.vault.read(key, undefined, { reuseBuffer: true });
    for await (const chunk of tapSha256(stored, (digest) => (found = digest), size)) {
      options.signal?.throwIfAborted();
      options.onBytes?.(chunk.length, key);
    }
  } catch (error) {
    return toColdFindings(error);
  }

  const text = `the bytes of ${key} have changed since they were stored`;
  const isWhole = found === sha256;
  options.vault.onFileCheck?.(isWhole ? { file: key, outcome: 'whole' } : { file: key, outcome: 'damaged', text });
  return isWhole ? [] : [createViolation('BYTES_CHANGED', key, text)];
}
