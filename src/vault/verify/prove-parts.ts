import { type Finding, violation } from '../../core/proof.ts';
import { isInPieces } from '../../core/sets/pieces.ts';
import type { Artifact, Encoding } from '../../core/sets/receipts.ts';
import { madeFor } from '../../core/snapshots/janitor.ts';
import { isSnapshot } from '../../core/snapshots/snapshots.ts';
import type { Vault } from '../../core/vault.ts';
import { ArtifactDamaged, openArtifact } from '../artifact.ts';
import { type BytesOptions, proveBytes } from '../prove-bytes.ts';
import type { SetProof } from '../sets/prove-set.ts';

/** Proves what the receipts say of each component's part in the set, as far as documents tell. */
export function proveParts({ artifacts, receipts }: SetProof): Finding[] {
  const findings: Finding[] = [];
  for (const [component, role] of new Map(artifacts.map((each) => [each.component, each.role]))) {
    const reading = receipts.get(component)?.end?.value.reading;
    if (reading?.status !== 'known' || reading.role === role) continue;
    const text = `${component} is the ${role} of this set, but its receipt has the positions of a ${reading.role}`;
    findings.push(violation('READING_FOREIGN', component, text));
  }
  for (const { component, artifact } of artifacts) {
    const { key, size, sha256, encodings, plain } = artifact;
    const isOwn = key.slice(key.lastIndexOf('/') + 1).startsWith(`${component}.`);
    if (!isOwn && !artifacts.some((other) => isSharedSnapshot(artifact, other))) {
      findings.push(
        violation('ARTIFACT_FOREIGN', key, `${key} is not an artifact of ${component}, whose receipt cites it`),
      );
    }
    // A list of pieces has the size of what they hold together.
    if (encodings.length > 0 || isInPieces(artifact) || (plain.size === size && (plain.sha256 ?? sha256) === sha256))
      continue;
    findings.push(
      violation('PLAIN_WRONG', key, `${key} is stored as captured, but its receipt has two sizes or digests`),
    );
  }
  return findings;
}

/** Components that were captured at one moment may have the snapshot of another one, which then cites it too. */
const isSharedSnapshot = (artifact: Artifact, other: SetProof['artifacts'][number]): boolean =>
  isSnapshot(artifact) && other.artifact.key === artifact.key && other.component === madeFor(artifact.key);

/** Whether an encoding can be undone without an identity. */
const isCompression = (encoding: Encoding): boolean => encoding === 'gzip' || encoding === 'zstd';

/** Undoes the last encodings, up to what only an identity can open. That has no known size. */
const openOuter = (vault: Vault, artifact: Artifact, outer: readonly Encoding[]): AsyncIterable<Uint8Array> =>
  openArtifact(vault, { ...artifact, encodings: ['age', ...outer], plain: { size: 0 } }, drained);

// oxlint-disable-next-line require-yield -- nothing of it can be read
async function* drained(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const _ of source);
}

/**
 * Reads a stored artifact to its end. Undoes all encodings that need no identity, and if these are all, proves the captured
 * bytes too.
 */
export async function proveArtifact(artifact: Artifact, options: BytesOptions): Promise<Finding[]> {
  const { key, encodings } = artifact;
  const outer = encodings.slice(encodings.findLastIndex((encoding) => !isCompression(encoding)) + 1);
  if (outer.length === 0) return proveBytes(artifact, options);
  const isOpen = outer.length === encodings.length;
  try {
    const opened = isOpen ? openArtifact(options.vault, artifact) : openOuter(options.vault, artifact, outer);
    for await (const bytes of opened) {
      options.signal?.throwIfAborted();
      options.onBytes?.(bytes.length, key);
    }
    return [];
  } catch (error) {
    if (error instanceof ArtifactDamaged) return [violation('BYTES_CHANGED', key, error.message)];
    throw error;
  }
}
