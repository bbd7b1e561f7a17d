import * as z from 'zod';
import { Sha256 } from '../names.ts';
import type { Manifest } from './manifest.ts';
import { Artifact, type Captured } from './receipts.ts';

/**
 * The list of an artifact that is stored in pieces. The captured bytes are those of all pieces, one after the other, each
 * with its own encodings. Sets share pieces, so no manifest cites them: only these lists do.
 */
export const Pieces = z.strictObject({
  format: z.literal('ledgerhold/pieces/1'),
  /** SHA-256 of the recipients. A piece is used again only for the same ones. */
  recipients: Sha256,
  pieces: z
    .array(
      Artifact.extend({
        /** What the captured bytes were made of. The same text stands for the same bytes. */
        same: z.string().optional(),
      }),
    )
    .min(1),
});
export type Pieces = z.infer<typeof Pieces>;

/** How the key of such a list ends. */
export const PIECES_END = '.pieces.json';

export const isInPieces = ({ key }: { readonly key: string }): boolean => key.endsWith(PIECES_END);

/** Notes on a component in pieces, as its artifact has the size of the list alone. */
export interface PiecesSize {
  /** Of all pieces. */
  readonly bytesStored: number;
  /** Of those that no earlier set has. */
  readonly bytesAdded: number;
}

type Sized = readonly { readonly size: number }[];

const bytesIn = (artifacts: Sized, noted: string | undefined): number =>
  artifacts.reduce((sum, { size }) => sum + size, Number(noted ?? 0));

/** What a component takes in the vault, or has added to it. */
export const bytesOf = (
  { artifacts, notes }: { readonly artifacts: Sized; readonly notes: Captured['notes'] },
  which: keyof PiecesSize,
): number => bytesIn(artifacts, notes[which]);

/** The same of a set. */
export const bytesOfSet = (
  { components, facts }: Pick<Manifest, 'components' | 'facts'>,
  which: keyof PiecesSize = 'bytesStored',
): number =>
  components.reduce((sum, { component, artifacts }) => sum + bytesIn(artifacts, facts[`${component}.${which}`]), 0);
