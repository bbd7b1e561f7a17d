import { createViolation, type Finding } from '../core/proof.ts';
import type { ChunkList } from '../core/sets/chunks.ts';
import type { Artifact } from '../core/sets/receipts.ts';
import type { Vault } from '../core/vault.ts';
import { ArtifactDamaged, readChunkList } from './artifact.ts';
import { getChunksPrefix } from './layout.ts';
import { readOrAddFinding } from './verify-log.ts';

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
