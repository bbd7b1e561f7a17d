import * as z from 'zod';
import { BlockNumber, BlockRef, ChainRecord } from '../chain/chain.ts';
import { Instant, NetworkName, NodeName, Seq, Sha256, Slot } from '../names.ts';
import { Command } from './plan.ts';

/** A chain file to import, and its key in the vault. */
export const PlannedChainFile = z.strictObject({
  key: z.string(),
  file: ChainRecord.shape.file,
  start: BlockNumber,
  end: BlockNumber,
});
export type PlannedChainFile = z.infer<typeof PlannedChainFile>;

/** Another node or copy of the chain, compared with the blocks of a plan. */
export const Survivor = z.strictObject({
  name: z.string(),
  kind: z.enum(['node', 'copy']),
  state: z.enum(['ahead', 'same', 'behind', 'other-branch', 'other-chain', 'unknown']),
  /** The number of its newest block, if it has answered. */
  head: BlockNumber.optional(),
  /** The block that it calls its newest, if that is an earlier one: it has lost the state of the later ones. */
  shown: BlockNumber.optional(),
  text: z.string(),
});
export type Survivor = z.infer<typeof Survivor>;

/** What `restore apply` of a chain refuses, unless `--accept` names it. */
export const CHAIN_HAZARDS = ['other-branch', 'newer-copy', 'other-rules', 'no-private-state'] as const;
export type ChainHazard = (typeof CHAIN_HAZARDS)[number];

export const Conflict = z.strictObject({ hazard: z.enum(CHAIN_HAZARDS), why: z.string(), remedy: z.string() });
export type Conflict = z.infer<typeof Conflict>;

/** The plan for restoring a chain. `apply` imports exactly these blocks. */
export const ChainRestorePlan = z.strictObject({
  format: z.literal('ledgerhold/chain-restore-plan/1'),
  createdAt: Instant,
  /** `file:///…` or `s3://bucket/prefix`. */
  vault: z.string(),
  network: NetworkName,
  node: NodeName,
  protocol: z.string(),
  client: z.enum(['geth', 'quorum', 'besu']),
  /** `<node>/<seq>` of the history's manifest that the plan was made from. */
  set: z.string(),
  seq: Seq,
  slot: Slot,
  sealedAt: Instant,
  /** SHA-256 of that manifest's bytes. */
  manifest: Sha256,
  /** The chain had left these blocks when the plan was made. `apply` then reads the history only up to `seq`. */
  earlierBranch: z.literal(true).optional(),
  /** The last block. The restored node must end with it. */
  head: BlockRef,
  /** Problems of the history that a person has accepted. */
  accepted: z.array(z.strictObject({ hazard: z.literal('unproven'), why: z.string() })),
  /** In block order, from genesis on. */
  files: z.array(PlannedChainFile).min(1),
  /** From the operator. If absent, `apply` needs them as options. */
  genesis: z.string().optional(),
  /** The network's own, if `genesis` is a copy that was changed for the import. */
  networkGenesis: z.string().optional(),
  binary: z.string().optional(),
  /** Arguments that this client always needs. */
  args: z.array(z.string()),
  /** The commands for restoring by hand, in order. */
  steps: z.array(Command),
  hazards: z.array(z.string()),
  /** Parts of the node's state that chain files do not have. */
  notInFiles: z.array(z.string()),
  after: z.array(z.string()),
  /** As they were when the plan was made. */
  survivors: z.array(Survivor).optional(),
  conflicts: z.array(Conflict).optional(),
  /** The order of starts. `join`: the network still makes blocks. `network`: it stands still, or is lost. */
  start: z.strictObject({ join: z.array(Command), network: z.array(Command) }).optional(),
});
export type ChainRestorePlan = z.infer<typeof ChainRestorePlan>;
