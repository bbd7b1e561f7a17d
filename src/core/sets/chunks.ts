import * as z from 'zod';
import { Sha256 } from '../names.ts';
import type { Manifest } from './manifest.ts';
import { Artifact, type Captured } from './receipts.ts';

/**
 * The index of an artifact that is stored in chunks. The captured bytes are the concatenation of all chunks, each with
 * its own encodings. Sets share chunks, so only these lists reference them, and manifests do not.
 */
export const ChunkList = z.strictObject({
  format: z.literal('ledgerhold/pieces/1'),
  /** SHA-256 of the encryption recipients. A chunk is reused only for the same recipients. */
  recipients: Sha256,
  pieces: z
    .array(
      Artifact.extend({
        /** Identifies the chunk's input for deduplication: equal values mean equal captured bytes. */
        same: z.string().optional(),
      }),
    )
    .min(1),
});
export type ChunkList = z.infer<typeof ChunkList>;

/** Key suffix of a chunk list. */
export const CHUNK_LIST_SUFFIX = '.pieces.json';

export const isChunked = ({ key }: { readonly key: string }): boolean => key.endsWith(CHUNK_LIST_SUFFIX);

/** Sizes of a chunked component, stored as notes because its artifact's size is only that of the chunk list. */
export interface ChunkSizes {
  /** Total size of all chunks. */
  readonly bytesStored: number;
  /** Bytes of the chunks that this set added to the vault, as opposed to those reused from earlier sets. */
  readonly bytesAdded: number;
}

type Sized = readonly { readonly size: number }[];

const sumArtifactBytes = (artifacts: Sized, notedChunkBytes: string | undefined): number =>
  artifacts.reduce((sum, { size }) => sum + size, Number(notedChunkBytes ?? 0));

/** Returns the bytes that a component occupies in the vault, or has added to it. */
export const getComponentBytes = (
  { artifacts, notes }: { readonly artifacts: Sized; readonly notes: Captured['notes'] },
  sizeField: keyof ChunkSizes,
): number => sumArtifactBytes(artifacts, notes[sizeField]);

/** Returns the bytes that a set occupies in the vault, or has added to it. */
export const getSetBytes = (
  { components, facts }: Pick<Manifest, 'components' | 'facts'>,
  sizeField: keyof ChunkSizes = 'bytesStored',
): number =>
  components.reduce(
    (sum, { component, artifacts }) => sum + sumArtifactBytes(artifacts, facts[`${component}.${sizeField}`]),
    0,
  );
