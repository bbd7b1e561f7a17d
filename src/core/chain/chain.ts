import * as z from 'zod';
import { defineError } from '../errors.ts';
import { attemptFields, Instant, NetworkName, NodeName, Sha256, Slot } from '../names.ts';
import { manifestFields, Reason } from '../sets/manifest.ts';

export const BlockNumber = z.int().min(0);
export const BlockHash = z.string().regex(/^0x[0-9a-f]{64}$/);

export const BlockRef = z.strictObject({ number: BlockNumber, hash: BlockHash });
export type BlockRef = z.infer<typeof BlockRef>;

/** One validator's answer about one block, and what it means for the agreement. */
export const Answer = z.strictObject({
  validator: z.string(),
  at: Instant,
  number: BlockNumber,
  /** Null if the validator does not have the block, or did not answer. */
  hash: BlockHash.nullable(),
  outcome: z.enum(['agrees', 'differs', 'behind', 'silent', 'another chain']),
  /** Why the validator did not answer. */
  detail: z.string().optional(),
});
export type Answer = z.infer<typeof Answer>;

export function describeValidatorAnswer({ validator, number, hash, outcome, detail }: Answer): string {
  if (hash === null && detail !== undefined) return `${validator} does not answer (${detail})`;
  const what = hash === null ? `has no block ${number}` : `has ${hash} for block ${number}`;
  return `${validator} ${outcome === 'another chain' ? 'is on another chain: it ' : ''}${what}`;
}

/** Which validators agreed on which block, and when. Stored as a record of why the block was accepted. */
export const EndEvidence = z.strictObject({
  end: BlockRef,
  /** How many validators had to agree with the monitor. */
  rule: z.union([z.literal('all'), z.int().min(1)]),
  monitor: z.string(),
  /** Every validator's answer about the block `end`, and the last answer of each validator that disagrees on it. */
  answers: z.array(Answer).min(1),
  /** How many times the validators were polled. */
  rounds: z.int().min(1),
});
export type EndEvidence = z.infer<typeof EndEvidence>;

/** The block range that one attempt at a slot will export. Written before the first block is read. */
export const ChainAgreement = z.strictObject({
  format: z.literal('ledgerhold/chain-agreement/1'),
  ...attemptFields,
  /** Number of the newest manifest when the agreement was made, or 0. This attempt seals the next manifest. */
  after: z.int().min(0),
  /** The end of the last record that is still part of the chain; null if there is none. */
  base: BlockRef.nullable(),
  /** Records after `base` whose blocks a reorganisation removed. */
  orphaned: z.array(z.strictObject({ key: z.string(), sha256: Sha256, now: BlockHash })),
  evidence: EndEvidence,
});
export type ChainAgreement = z.infer<typeof ChainAgreement>;

/** How a chain file is compressed. `geth import` reads `none` and `gzip`. */
export const FileCompression = z.enum(['none', 'gzip', 'zstd']);
export type FileCompression = z.infer<typeof FileCompression>;

/** Describes one chain file: its blocks, size, digest and agreeing validators. Signed through its manifest. */
export const ChainRecord = z.strictObject({
  format: z.literal('ledgerhold/chain-record/1'),
  network: NetworkName,
  node: NodeName,
  slot: Slot,
  /**
   * `name` is the object's name under `chain/<node>/`. `size` and `sha256` are of the stored object, `blockBytes` is
   * the size of the blocks in it.
   */
  file: z.strictObject({
    name: z.string(),
    size: z.int().min(1),
    sha256: Sha256,
    compression: FileCompression,
    blockBytes: z.int().min(1),
  }),
  /** `start` and `end` are both in the file. */
  start: BlockRef.extend({ parentHash: BlockHash }),
  end: BlockRef.extend({ parentHash: BlockHash }),
  transactions: z.int().min(0),
  /** Number of blocks for each hash rule. */
  rules: z.record(z.string(), z.int()),
  client: z.string(),
  exportedAt: Instant,
  evidence: EndEvidence,
});
export type ChainRecord = z.infer<typeof ChainRecord>;

/** The part of a record that a restore needs. */
export const BlockFile = ChainRecord.pick({ node: true, file: true, start: true, end: true, client: true });
export type BlockFile = z.infer<typeof BlockFile>;

/** The last block of a record; null if there is no record. */
export const getEndBlock = (record: BlockFile | undefined): BlockRef | null =>
  record === undefined ? null : { number: record.end.number, hash: record.end.hash };

/** Whether a file has blocks of QBFT or IBFT, which are final once they are committed. */
export const hasBftBlocks = ({ rules }: ChainRecord): boolean =>
  ['ibft', 'qbft', 'ibft2'].some((rule) => (rules[rule] ?? 0) > 0);

const DocumentRef = z.strictObject({ key: z.string(), sha256: Sha256 });

/** A stored version of the genesis. `text` is the digest of the genesis itself. */
const CitedGenesis = DocumentRef.extend({ text: Sha256 });
export type CitedGenesis = z.infer<typeof CitedGenesis>;

/** Commits a chain run: lists the records that the run adds to the history and those that it removes. */
export const ChainManifest = z.strictObject({
  format: z.literal('ledgerhold/chain-manifest/1'),
  ...manifestFields,
  agreement: DocumentRef,
  /** In block order. Empty if the chain had not grown. */
  records: z.array(DocumentRef),
  /** Records that a reorganisation removed from the chain. They and their files stay in the vault. */
  orphaned: z.array(DocumentRef),
  /** The last block of the history after this manifest; null if there is none yet. */
  head: BlockRef.nullable(),
  /** The versions of the genesis that a restore may need, oldest first. */
  genesis: z.array(CitedGenesis).optional(),
  signer: Sha256,
});
export type ChainManifest = z.infer<typeof ChainManifest>;

/** The input of the chain workflow. */
export const ChainRun = z.strictObject({
  network: NetworkName,
  node: NodeName,
  protocol: z.string(),
  slot: Slot,
  reason: Reason,
});
export type ChainRun = z.infer<typeof ChainRun>;

/** A run as requested by a schedule or a user. The slot is not validated yet, and may be in any ISO 8601 form. */
export const ChainRunRequest = ChainRun.extend({ slot: z.string().min(1).max(100) });
export type ChainRunRequest = z.infer<typeof ChainRunRequest>;

/** The blocks of one file, including `start` and `end`. */
export const BlockRange = z.strictObject({ start: BlockNumber, end: BlockNumber });
export type BlockRange = z.infer<typeof BlockRange>;

/** Maximum and default number of blocks per file. Consortia that migrate from Kaleido have files of this size. */
export const BLOCKS_PER_FILE = 100_001;

/** Maximum number of files per run, to keep the workflow state small. The next run exports the rest. */
export const FILES_PER_RUN = 100;

/** Whether a run exported `FILES_PER_RUN` files. If so, blocks may remain, and the next run can start at once. */
export const hasReachedFilesPerRunLimit = ({ records }: Pick<ChainManifest, 'records'>): boolean =>
  records.length >= FILES_PER_RUN;

/** Splits `start` to `end` into ranges of at most `maxBlocks` blocks. */
export function splitBlockRange(start: number, end: number, maxBlocks: number): BlockRange[] {
  const count = Math.max(0, Math.ceil((end - start + 1) / maxBlocks));
  return Array.from({ length: count }, (_, n) => ({
    start: start + n * maxBlocks,
    end: Math.min(end, start + (n + 1) * maxBlocks - 1),
  }));
}

const FILE_EXTENSIONS: Readonly<Record<FileCompression, string>> = { none: '', gzip: '.gz', zstd: '.zst' };

/** Builds `<slot>-block-<start>-<end>.rlp[.gz|.zst]`. Further files with the same range get a number as suffix. */
export const buildChainFileName = (
  slot: string,
  { start, end }: BlockRange,
  compression: FileCompression,
  duplicateNumber = 1,
): string =>
  `${slot}-block-${start}-${end}${duplicateNumber === 1 ? '' : `-${duplicateNumber}`}.rlp${FILE_EXTENSIONS[compression]}`;

/** The monitor node has fewer blocks than the backed-up history, so its data is stale. */
export const NodeBehind = defineError('NodeBehind', 'external');

/** The chain was reorganised after the run agreed on its end. */
export const ReorganisedMeanwhile = defineError('ReorganisedMeanwhile', 'external');

/** Another run wrote the same manifest number first. Its manifest may have the blocks that this run exported. */
export const HistoryMoved = defineError('HistoryMoved', 'external');

/** The history is damaged: a record is missing, has changed, or does not follow the one before it. */
export const HistoryDamaged = defineError('HistoryDamaged', 'violation');
export type HistoryDamaged = InstanceType<typeof HistoryDamaged>;

/** The nodes do not agree on any block after the last record, although one of them has such a block. */
export const ConsensusStalled = defineError('ConsensusStalled', 'external');
export type ConsensusStalled = InstanceType<typeof ConsensusStalled>;

/** Too few validators answer, and none disagrees. Unlike `ConsensusStalled`, it pages only at the loss limit. */
export const ValidatorsUnreachable = defineError('ValidatorsUnreachable', 'external');

/** A node did not answer, or its answer cannot be used. The next call may succeed. */
export const NodeUnavailable = defineError('NodeUnavailable', 'external');

/** The node is on another chain than the history. */
export const AnotherChain = defineError('AnotherChain', 'refused');
