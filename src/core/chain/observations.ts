import * as z from 'zod';
import { attemptFields, formatSetId, Instant } from '../names.ts';
import { BlockNumber, type ChainManifest } from './chain.ts';

/** Blocks that exist on the network but that a run does not export. */
export const Backlog = z.strictObject({
  /** The highest block number that any node reported. */
  newest: BlockNumber,
  /** When the first unexported block was produced. */
  since: Instant,
  /** The response of each node that prevents the export of these blocks. Empty if no node does. */
  causes: z.array(z.string()),
});
export type Backlog = z.infer<typeof Backlog>;

/** A range of backed-up final blocks that the chain has since replaced. */
export const Replaced = z.strictObject({ first: BlockNumber, last: BlockNumber });
export type Replaced = z.infer<typeof Replaced>;

/** Two nodes that have different final blocks with the number `block`. */
export const Split = z.strictObject({ block: BlockNumber, nodes: z.array(z.string()) });
export type Split = z.infer<typeof Split>;

export const describeSplit = ({ block, nodes }: Split): string =>
  `the chain has two final branches: ${nodes.join(' and ')} have each committed another block ${block}`;

export const SPLIT_REMEDY =
  'Stop the applications that send transactions, and follow docs/runbooks/blocks-replaced.md.';

/**
 * What an attempt observed besides the agreed end block. Written only if not empty, and not referenced by a manifest:
 * members may verify with an older release, which rejects manifests and agreements with unknown fields.
 */
export const ChainObservations = z.strictObject({
  format: z.literal('ledgerhold/chain-observations/1'),
  ...attemptFields,
  backlog: Backlog.optional(),
  replaced: Replaced.optional(),
  split: Split.optional(),
});
export type ChainObservations = z.infer<typeof ChainObservations>;
export type Observed = Pick<ChainObservations, 'backlog' | 'replaced' | 'split'>;

/** Replaced final blocks, with the run that found them. */
export interface Replacement extends Replaced {
  /** When the run that detected the replacement was sealed. */
  readonly at: string;
  /** `<node>/<seq>` of the last manifest with the earlier branch. */
  readonly set: string;
}

export const toReplacement = ({ node, seq, sealedAt }: ChainManifest, replaced: Replaced): Replacement => ({
  ...replaced,
  at: sealedAt,
  set: formatSetId(node, seq - 1),
});

/** How long BLOCKS_REPLACED stays raised. Later runs do not clear it, because they recover no lost transaction. */
export const REPLACED_ALARM_MS = 24 * 3_600_000;

export const describeReplacedFinalBlocks = ({ first, last, set }: Omit<Replacement, 'at'>): string =>
  `final blocks were replaced: the network has committed other blocks than the backed-up ${first} to ${last}, so confirmed ` +
  `transactions may be gone. The earlier branch is kept: \`ledgerhold restore plan --set ${set}\``;

export const describeBacklog = ({ newest, causes }: Backlog, lastBackedUpBlock: number): string =>
  [`blocks ${lastBackedUpBlock + 1} to ${newest} are not backed up`, ...causes].join('; ');

/** The time up to which the history has every block. A chain's RPO counts from it. `agreedAt`: when the run chose its last block. */
export const getRecoveryPointTime = (agreedAt: string, backlog: Backlog | undefined): string =>
  backlog !== undefined && Date.parse(backlog.since) < Date.parse(agreedAt) ? backlog.since : agreedAt;
