import * as z from 'zod';
import { Sha256 } from '../names.ts';
import type { Manifest } from './manifest.ts';
import { Artifact, type Captured } from './receipts.ts';

/**
 * The index of an artifact that is stored in chunks. The captured bytes are the concatenation of all chunks, each with
 * its own encodings. Sets share chunks, so only these lists reference them, and manifests do not.
 */
export const Pieces = z.strictObject({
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
export type Pieces = z.infer<typeof Pieces>;

/** Key suffix of a chunk list. */
export const PIECES_END = '.pieces.json';

export const isInPieces = ({ key }: { readonly key: string }): boolean => key.endsWith(PIECES_END);

/** Sizes of a chunked component, stored as notes because its artifact's size is only that of the chunk list. */
export interface PiecesSize {
  /** Total size of all chunks. */
  readonly bytesStored: number;
  /** Size of the chunks that no earlier set has. */
  readonly bytesAdded: number;
}

type Sized = readonly { readonly size: number }[];

const bytesIn = (artifacts: Sized, noted: string | undefined): number =>
  artifacts.reduce((sum, { size }) => sum + size, Number(noted ?? 0));

/** Returns the bytes that a component occupies in the vault, or has added to it. */
export const bytesOf = (
  { artifacts, notes }: { readonly artifacts: Sized; readonly notes: Captured['notes'] },
  which: keyof PiecesSize,
): number => bytesIn(artifacts, notes[which]);

/** Returns the bytes that a set occupies in the vault, or has added to it. */
export const bytesOfSet = (
  { components, facts }: Pick<Manifest, 'components' | 'facts'>,
  which: keyof PiecesSize = 'bytesStored',
): number =>
  components.reduce((sum, { component, artifacts }) => sum + bytesIn(artifacts, facts[`${component}.${which}`]), 0);
