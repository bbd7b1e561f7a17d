import * as z from 'zod';
import { Seq, Sha256 } from '../names.ts';

const RecordRef = z.strictObject({ key: z.string(), sha256: Sha256 });

/** The totals of a chain's history up to one manifest, so that readers need not add up all runs. */
export const ChainSummary = z.strictObject({
  format: z.literal('ledgerhold/chain-summary/1'),
  /** Digest of the manifest. */
  manifest: Sha256,
  /** The number and the stored size of the files that are part of the chain. */
  files: z.int().min(0),
  bytes: z.int().min(0),
  orphaned: z.int().min(0),
  /** The first and the last record that are part of the chain; null if there is none. */
  first: RecordRef.nullable(),
  last: RecordRef.nullable(),
  /** Numbers of the manifests that orphan records. */
  reorganisations: z.array(Seq),
  /** Digest of the keys and sizes of the manifests, their signatures and the records so far. */
  listing: Sha256,
  signer: Sha256,
});
