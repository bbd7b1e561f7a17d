import * as z from 'zod';
import { NodeName, Seq, Sha256 } from '../names.ts';

/** The chain manifest after which a component was captured. `block` is that manifest's last block. */
export const ChainCoverage = z.strictObject({
  chain: NodeName,
  seq: Seq,
  /** SHA-256 of the bytes of that manifest of the history. */
  manifest: Sha256,
  block: z.int().min(0),
  hash: z.string(),
});
export type ChainCoverage = z.infer<typeof ChainCoverage>;

/** Builds the receipt notes that record the followed chain manifest. The set's manifest copies them as facts. */
export const buildChainCoverageNotes = ({
  chain,
  seq,
  manifest,
  block,
  hash,
}: ChainCoverage): Record<string, string> => ({
  'after-chain': chain,
  'after-seq': String(seq),
  'after-manifest': manifest,
  'covers-to-block': String(block),
  'covers-to-hash': hash,
});

/** Reads the notes. Undefined if there are none; `unreadable` if they do not have this form. */
export function parseChainCoverageNotes(
  notes: Readonly<Record<string, string>>,
): ChainCoverage | 'unreadable' | undefined {
  const chain = notes['after-chain'];
  if (chain === undefined) return undefined;
  const parsed = ChainCoverage.safeParse({
    chain,
    seq: Number(notes['after-seq']),
    manifest: notes['after-manifest'],
    block: Number(notes['covers-to-block']),
    hash: notes['covers-to-hash'],
  });
  return parsed.success ? parsed.data : 'unreadable';
}
