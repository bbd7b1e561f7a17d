import type { ChainRecord } from '../../core/chain/chain.ts';
import type { VerifiedBlocks, VerifiedChain } from '../../core/members/copy-checkpoint.ts';
import { createNote, type Finding } from '../../core/proof.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import type { Document } from '../documents.ts';
import { getChainFileKey, getChainPrefix } from '../layout.ts';
import { type BytesOptions, verifySize, verifyStoredSha256 } from '../verify-files.ts';

export interface BlocksRequest {
  readonly node: string;
  readonly network: string | undefined;
  readonly records: readonly ChainRecord[];
  readonly storedGenesis?: string | undefined;
  /** From a checkpoint. The verifier rejects with `CheckpointMismatch` if the records do not continue these blocks. */
  readonly earlier?: VerifiedBlocks | undefined;
}

interface BlocksResult {
  readonly findings: readonly Finding[];
  /** The records whose files were read to their end, and have the right digest. */
  readonly intact?: ReadonlySet<ChainRecord>;
  /** The state from which a later verification can resume. */
  readonly blocks?: VerifiedBlocks | undefined;
}

/** Reads every block in the records' files. */
export type BlocksVerifier = (request: BlocksRequest) => Promise<BlocksResult>;

export interface ChainFileOptions extends BytesOptions {
  /** `structure` does not read the files' bytes. */
  readonly depth: 'structure' | 'bytes';
  /** If false, skips the block files of chains, as for the copy of a member that does not receive them. */
  readonly chainFiles?: boolean;
  /** Reads only the files of the newest manifest. */
  readonly newest?: boolean;
  readonly deepChain?: BlocksVerifier;
  /** From a member's checkpoint. The caller checks the files up to these manifests. */
  readonly verifiedChains?: readonly VerifiedChain[];
}

export interface RecordWithManifestSeq {
  readonly record: Document<ChainRecord>;
  readonly seq: number;
}

export interface ChainFilesResult extends Pick<BlocksResult, 'findings' | 'blocks'> {
  readonly filesSkipped: number;
  readonly bytes: number;
}

/** Most files are small, so request latency costs as much as the transfer. */
const FILE_CONCURRENCY = 8;

/** Verifies every file, including orphaned ones, because members have those too. Reads an intact file once. */
export async function verifyChainFiles(
  chain: Omit<BlocksRequest, 'records' | 'earlier'>,
  knownRecords: readonly RecordWithManifestSeq[],
  sizes: ReadonlyMap<string, number>,
  options: ChainFileOptions,
): Promise<ChainFilesResult> {
  if (options.chainFiles === false) return { findings: [], filesSkipped: 0, bytes: 0 };

  const { node } = chain;
  const verified = options.verifiedChains?.find((each) => each.node === node);
  const unverified = knownRecords.filter(({ seq }) => seq > (verified?.seq ?? 0));
  const checkSize = ({ record }: RecordWithManifestSeq) => verifySize(toStoredFile(node, record.value), sizes);
  const missing = unverified.flatMap(checkSize);
  if (verified === undefined) missing.push(...noteIfAllChainFilesMissing(node, knownRecords, sizes));
  if (options.depth === 'structure') return { findings: missing, filesSkipped: 0, bytes: 0 };

  const present = unverified.filter((entry) => checkSize(entry).length === 0);
  const newestSeq = knownRecords.reduce((highest, { seq }) => Math.max(highest, seq), 0);
  const wanted = options.newest === true ? present.filter(({ seq }) => seq === newestSeq) : present;
  const records = wanted.map(({ record }) => record.value);
  // A missing file breaks the sequence of blocks, which must not be taken for another branch.
  const earlier = missing.length === 0 ? (verified?.blocks ?? undefined) : undefined;
  const { findings, blocks } = await readFiles({ ...chain, records, earlier }, options);

  const bytes = records.reduce((sum, { file }) => sum + file.size, 0);
  return { findings: [...missing, ...findings], blocks, filesSkipped: present.length - wanted.length, bytes };
}

async function readFiles(request: BlocksRequest, options: ChainFileOptions): Promise<BlocksResult> {
  const { findings, intact, blocks } = (await options.deepChain?.(request)) ?? { findings: [] };

  // The check of blocks stops at damage. The digest then tells a changed file from one that was stored like that.
  const verifyDigest = async (record: ChainRecord): Promise<Finding[]> => {
    options.signal?.throwIfAborted();
    const file = toStoredFile(request.node, record);
    if (intact?.has(record) !== true) return verifyStoredSha256(file, options);

    options.vault.onFileCheck?.({ file: file.key, outcome: 'whole' });
    return [];
  };
  const changed = await mapConcurrent(request.records, verifyDigest, FILE_CONCURRENCY);

  return { findings: [...changed.flat(), ...findings], blocks };
}

const toStoredFile = (node: string, { file }: ChainRecord) => ({ ...file, key: getChainFileKey(node, file.name) });

/**
 * If all chain files are missing, adds a note that suggests `verify --no-chain-files`, since a member's copy may omit
 * them on purpose. Each file is still reported as missing, because somebody may have deleted them all.
 */
function noteIfAllChainFilesMissing(
  node: string,
  knownRecords: readonly RecordWithManifestSeq[],
  sizes: ReadonlyMap<string, number>,
): Finding[] {
  const keys = knownRecords.map(({ record }) => getChainFileKey(node, record.value.file.name));
  if (keys.length === 0 || keys.some((key) => sizes.has(key))) return [];
  const text = `no chain file of ${node} is here. If this copy takes no chain files, run \`verify --no-chain-files\``;
  return [createNote('NO_CHAIN_FILES', getChainPrefix(node), text)];
}
