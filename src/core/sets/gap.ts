import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256 } from '../names.ts';

/** Consecutive backups of a node whose manifests are missing, although a newer one exists. */
export interface Gap {
  readonly node: string;
  readonly from: number;
  readonly to: number;
}

/** An operator's signed statement that a gap cannot be repaired. */
export const AcceptedGap = z.strictObject({
  format: z.literal('ledgerhold/accepted-gap/1'),
  network: NetworkName,
  node: NodeName,
  from: Seq,
  to: Seq,
  /** By folder: the number of the node's oldest remaining record, if the records before it are missing too. */
  firstRecords: z.record(z.string(), Seq),
  at: Instant,
  by: z.string(),
  signer: Sha256,
});
export type AcceptedGap = z.infer<typeof AcceptedGap>;

/** The code of the note about an accepted gap. */
export const GAP_ACCEPTED = 'GAP_ACCEPTED';

export const coversSeq = ({ from, to }: Gap, seq: number): boolean => from <= seq && seq <= to;

/** The name of a gap, as in `validator-1/3` or `validator-1/1-40`. */
export const formatGap = ({ node, from, to }: Gap): string => `${node}/${from}${to === from ? '' : `-${to}`}`;
