import type { ChainRecord } from '#core/chain/chain.ts';
import type { VerifiedBlocks, VerifiedChain } from '#core/members/copy-checkpoint.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import { createColdFinding } from '#core/verify/cold.ts';
import { createNote, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { resolveTier } from '../access/cold.ts';
import { type BytesOptions, resumeFileCheck, verifySize, verifyStoredSha256 } from '../files/verify-files.ts';
import { getChainFileKey, getChainPrefix } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import type { Document } from '../logs/documents.ts';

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

interface ChainListing {
  readonly objects: readonly StoredObject[];
  readonly sizes: ReadonlyMap<string, number>;
  /** The last manifest that is cold, or has a cold record. */
  readonly coldUpTo: number | undefined;
}

/** Most files are small, so request latency costs as much as the transfer. */
const FILE_CONCURRENCY = 8;

/** Verifies every file, including orphaned ones, because members have those too. Reads an intact file once. */
export async function verifyChainFiles(
  chain: Omit<BlocksRequest, 'records' | 'earlier'>,
  knownRecords: readonly RecordWithManifestSeq[],
  { objects, sizes, coldUpTo = 0 }: ChainListing,
  options: ChainFileOptions,
): Promise<ChainFilesResult> {
  if (options.chainFiles === false) return { findings: [], filesSkipped: 0, bytes: 0 };

  const { node } = chain;
  const verified = options.verifiedChains?.find((each) => each.node === node);
  const unverified = knownRecords.filter(({ seq }) => seq > (verified?.seq ?? 0));
  const checkSize = ({ record }: RecordWithManifestSeq) => verifySize(toStoredFile(node, record.value), sizes);
  const missing = unverified.flatMap(checkSize);
  if (verified === undefined) missing.push(...noteIfAllChainFilesMissing(node, knownRecords, sizes));

  const present = unverified.filter((entry) => checkSize(entry).length === 0);
  const newestSeq = knownRecords.reduce((highest, { seq }) => Math.max(highest, seq), 0);
  const wanted = options.newest === true ? present.filter(({ seq }) => seq === newestSeq) : present;
  const getKey = ({ record }: RecordWithManifestSeq): string => getChainFileKey(node, record.value.file.name);

  const cold = await findColdFiles(options.vault, objects, options.depth === 'structure' ? [] : wanted.map(getKey));
  const unread = [...missing, ...[...cold].map(createColdFinding)];
  if (options.depth === 'structure') return { findings: unread, filesSkipped: 0, bytes: 0 };

  const records = wanted.filter((entry) => !cold.has(getKey(entry))).map(({ record }) => record.value);
  // The validators of a block follow from the blocks before it, so blocks are checked only after the last cold file.
  const lastGap = wanted.findLastIndex((entry) => entry.seq <= coldUpTo || cold.has(getKey(entry)));
  const unbroken = wanted.slice(lastGap + 1).map(({ record }) => record.value);
  // A missing file breaks the sequence of blocks, which must not be taken for another branch.
  const isContinued = missing.length === 0 && lastGap === -1 && coldUpTo === 0;
  const earlier = isContinued ? (verified?.blocks ?? undefined) : undefined;
  const { findings, blocks } = await readFiles(records, { ...chain, records: unbroken, earlier }, options);

  const bytes = records.reduce((sum, { file }) => sum + file.size, 0);
  return { findings: [...unread, ...findings], blocks, filesSkipped: present.length - wanted.length, bytes };
}

/** Looks up the tier only of the files that are about to be read. */
async function findColdFiles(
  vault: Vault,
  objects: readonly StoredObject[],
  toRead: readonly string[],
): Promise<Set<string>> {
  const wanted = new Set(toRead);
  const suspects = objects.filter(
    ({ key, isArchived, mayBeArchived }) => isArchived ?? (mayBeArchived && wanted.has(key)),
  );
  const resolved = await mapConcurrent(suspects, (object) => resolveTier(vault, object));

  return new Set(resolved.flatMap(({ key, isArchived }) => (isArchived && isKeyOfKind(key, 'chain file') ? key : [])));
}

async function readFiles(
  records: readonly ChainRecord[],
  request: BlocksRequest,
  options: ChainFileOptions,
): Promise<BlocksResult> {
  const { findings, intact, blocks } = (await options.deepChain?.(request)) ?? { findings: [] };

  // The check of blocks stops at damage. The digest then tells a changed file from one that was stored like that.
  const verifyDigest = async (record: ChainRecord): Promise<Finding[]> => {
    options.signal?.throwIfAborted();
    const file = toStoredFile(request.node, record);
    if (options.deepChain === undefined) return resumeFileCheck(verifyStoredSha256, file, options);
    // Also a file whose blocks an interrupted run has verified: that result holds only for the same bytes.
    if (intact?.has(record) !== true) return verifyStoredSha256(file, options);

    options.vault.onFileCheck?.({ file: file.key, outcome: 'whole' });
    return [];
  };
  const changed = await mapConcurrent(records, verifyDigest, FILE_CONCURRENCY);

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
