import { type Finding, violation } from '../core/proof.ts';
import type { Pieces } from '../core/sets/pieces.ts';
import type { Artifact } from '../core/sets/receipts.ts';
import type { Vault } from '../core/vault.ts';
import { ArtifactDamaged, readPieces } from './artifact.ts';
import { piecesPrefix } from './layout.ts';
import { orFinding } from './prove-links.ts';

/** The pieces of an artifact; none if it is stored as a whole. If their list is damaged, `findings` says so. */
export async function piecesIn(
  vault: Vault,
  artifact: Pick<Artifact, 'key' | 'sha256'>,
  findings: Finding[],
): Promise<Pieces['pieces']> {
  const { key } = artifact;
  try {
    return (await orFinding(findings, key, () => readPieces(vault, artifact))) ?? [];
  } catch (error) {
    if (!(error instanceof ArtifactDamaged)) throw error;
    findings.push(violation('BYTES_CHANGED', key, error.message));
    return [];
  }
}

/** The artifacts, each followed by its pieces that are where pieces belong. */
export async function withPieces<Part extends { readonly artifact: Artifact }>(
  vault: Vault,
  parts: readonly Part[],
  findings: Finding[],
): Promise<Part[]> {
  const all: Part[] = [];
  for (const part of parts) {
    const pieces = await piecesIn(vault, part.artifact, findings);
    findings.push(...proveTotal(part.artifact, pieces));
    const [, node = ''] = part.artifact.key.split('/');
    const isOurs = ({ key }: Pick<Artifact, 'key'>): boolean => key.startsWith(piecesPrefix(node));
    for (const { key } of pieces.filter((piece) => !isOurs(piece))) {
      findings.push(
        violation('ARTIFACT_FOREIGN', key, `${key} is not a piece of ${node}: ${part.artifact.key} lists it`),
      );
    }
    all.push(part, ...pieces.filter(isOurs).map(({ same: _, ...artifact }) => ({ ...part, artifact })));
  }
  return all;
}

function proveTotal({ key, plain }: Artifact, pieces: Pieces['pieces']): Finding[] {
  const total = pieces.reduce((sum, piece) => sum + piece.plain.size, 0);
  if (pieces.length === 0 || total === plain.size) return [];
  return [
    violation('PLAIN_WRONG', key, `the pieces in ${key} hold ${total} bytes, but its receipt says ${plain.size}`),
  ];
}
