import type { Artifact, Encoding } from '#core/sets/receipts.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { toColdFindings } from '../access/cold.ts';
import { type BytesOptions, verifyStoredSha256 } from '../files/verify-files.ts';
import { ArtifactDamaged, openDecodedArtifactStream } from '../transfer/artifact.ts';

/** Whether an encoding can be undone without an identity. */
const isCompression = (encoding: Encoding): boolean => encoding === 'gzip' || encoding === 'zstd';

// oxlint-disable-next-line require-yield -- the encrypted bytes are discarded
async function* drainStream(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const _ of source);
}

/**
 * Reads a stored artifact to its end, and decodes every encoding that needs no decryption key. If it is not encrypted,
 * this verifies the captured bytes too.
 */
export async function verifyArtifactWithoutDecrypting(artifact: Artifact, options: BytesOptions): Promise<Finding[]> {
  const { key, encodings } = artifact;
  const outer = encodings.slice(encodings.findLastIndex((encoding) => !isCompression(encoding)) + 1);
  if (outer.length === 0) return verifyStoredSha256(artifact, options);
  const isOpen = outer.length === encodings.length;
  try {
    // Decodes the outer encodings and discards the encrypted rest, whose size is not known.
    const decoded: Artifact = isOpen ? artifact : { ...artifact, encodings: ['age', ...outer], plain: { size: 0 } };
    const opened = openDecodedArtifactStream(options.vault, decoded, isOpen ? undefined : drainStream, {
      reuseBuffer: true,
    });
    for await (const bytes of opened) {
      options.signal?.throwIfAborted();
      options.onBytes?.(bytes.length, key);
    }
    return [];
  } catch (error) {
    if (error instanceof ArtifactDamaged) return [createViolation('BYTES_CHANGED', key, error.message)];
    return toColdFindings(error);
  }
}
