import { isChainNode } from '../../config/order.ts';
import { type ChainRecord, hasBftBlocks } from '../../core/chain/chain.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { createNote, createUnknownFinding, createViolation, type Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { memoizeFirstCall } from '../../io/async/memoize.ts';
import type { ChainProblem } from '../../protocols/ethereum/report.ts';
import type { Consensus } from '../../protocols/ethereum/seals/consensus.ts';
import { OtherGenesis, toSealError } from '../../protocols/ethereum/seals/errors.ts';
import { verifySeals } from '../../protocols/ethereum/seals/verify-seals.ts';
import type { BlocksVerdict } from '../../vault/chain/block-evidence.ts';
import { openChainFile } from '../../vault/chain/file.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { VaultContext } from '../shared/context.ts';
import { describeCommittedRanges } from './committed-ranges.ts';
import { type Genesis, parseGenesis, readConfiguredGenesis, readVerifiedConsensus } from './genesis.ts';
import {
  getRecordChainFileKey,
  toBlockFindingOrRethrow,
  type VerifiedRecord,
  verifyChainFilesAgainstRecords,
} from './record-files.ts';
import type { TrackFiles } from './threads.ts';

/**
 * Creates a function that verifies every block of a chain's files against their records. If `geneses`, the config
 * or the vault has the chain's genesis, it also checks who committed the blocks.
 */
export function createChainVerifier(
  ctx: VaultContext,
  vault: Vault,
  geneses: ReadonlyMap<string, Genesis> = new Map(),
  trackFiles?: TrackFiles,
  onVerdict?: (verdict: BlocksVerdict) => void,
): (records: readonly ChainRecord[], storedGenesis?: string) => Promise<Finding[]> {
  // Cached, so that an invalid config gives one warning for all chains.
  const findConfig = memoizeFirstCall(async () => findConfigOrWarn(ctx));
  return async (records, storedGenesis) => {
    const canonical = dropOrphanedRecords(records);
    const [first] = canonical;
    if (first === undefined) return [];
    let isFromVault = false;
    const useStored = async () => {
      isFromVault = true;
      return storedGenesis;
    };
    const { consensus, findings: genesisFindings } = await readConsensusFindings(vault, first, async (blocks) => {
      const genesis = geneses.get(first.node) ?? (await findGenesis(await findConfig(), first, useStored));
      return genesis && readVerifiedConsensus(genesis, blocks);
    });
    const verified = await verifyChainFilesAgainstRecords(ctx, records, { vault, consensus, trackFiles });
    const blockFindings = verified.flatMap((each) => each.findings);
    const findings = [...genesisFindings, ...blockFindings];
    const scope = { node: first.node, from: first.start.number };
    // A wrong file on the command line says nothing about the backup. One in the config would be used by a restore.
    onVerdict?.({ ...scope, subject: 'blocks', findings: geneses.has(first.node) ? blockFindings : findings });
    // Seals are not checked if any block is invalid, because they would prove nothing.
    if (consensus === undefined || findings.length > 0) return findings;
    const included = new Set(canonical);
    const sealed = verified.filter(({ record }) => included.has(record));
    const sealFindings = listValidatorSealFindings(first.node, sealed, consensus);
    onVerdict?.({ ...scope, subject: 'seals', findings: sealFindings });
    if (isFromVault && sealFindings.length > 0) sealFindings.push(noteStoredGenesis(first.node));
    // Without the blocks from 0 on, the validator set may be unknown, so `unknown` findings become mere notes.
    return first.start.number === 0 ? sealFindings : sealFindings.map(downgradeUnknownToNote);
  };
}

const noteStoredGenesis = (node: string): Finding =>
  createNote(
    'GENESIS_FROM_VAULT',
    node,
    `${node}: the validators follow from the genesis that the operator has stored. To use your own, add \`--genesis FILE\``,
  );

/** Drops the records whose block numbers a later record covers again, as after a reorganisation. */
function dropOrphanedRecords(records: readonly ChainRecord[]): ChainRecord[] {
  const canonical: ChainRecord[] = [];
  for (const record of records) {
    while ((canonical.at(-1)?.end.number ?? -1) >= record.start.number) canonical.pop();
    canonical.push(record);
  }
  return canonical;
}

const downgradeUnknownToNote = (finding: Finding): Finding =>
  finding.level === 'unknown'
    ? { ...finding, level: 'note', text: `${finding.text}; \`verify --all\` reads those too` }
    : finding;

/** A vault that is named by its URL needs no config, so an invalid config only gives a warning. */
function findConfigOrWarn(ctx: VaultContext): LoadedConfig | undefined {
  try {
    return ctx.findConfig();
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    ctx.report({ type: 'warning', message: `the blocks’ signatures are not checked: ${error.message}` });
    return undefined;
  }
}

interface ConsensusLookup {
  /** Absent if the chain's genesis is unknown or unusable. */
  readonly consensus?: Consensus;
  /** Why the genesis cannot be used, such as that it belongs to another chain. */
  readonly findings: readonly Finding[];
}

type Blocks = AsyncIterable<Uint8Array>;

async function findGenesis(
  source: LoadedConfig | undefined,
  record: ChainRecord,
  readStored: () => Promise<string | undefined>,
): Promise<Genesis | undefined> {
  const file = source?.config.nodes.filter(isChainNode).find(({ name }) => name === record.node)?.restore?.genesis;
  if (source?.config.network === record.network && file !== undefined)
    return readConfiguredGenesis(source, file, readStored);
  const stored = await readStored();
  return stored === undefined ? undefined : parseGenesis(stored);
}

/** Calls `read` with the blocks from block 0 on, and turns its errors into findings. */
async function readConsensusFindings(
  vault: Vault,
  record: ChainRecord,
  read: (blocks: Blocks) => Promise<Consensus | undefined>,
): Promise<ConsensusLookup> {
  // If only the newest files are read, block 0 is not among them.
  const blocks =
    record.start.number === 0 ? openChainFile(vault, record.node, record.file).blocks : createEmptyByteStream();
  try {
    const consensus = await read(blocks);
    return { findings: [], ...(consensus && { consensus }) };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const about = getRecordChainFileKey(record);
    if (error instanceof OtherGenesis)
      return { findings: [createViolation('BLOCKS_WRONG', about, `${about}: ${error.message}`)] };
    const text = `${record.node}: the blocks’ signatures are not checked: ${error.message}`;
    return { findings: [createUnknownFinding('BLOCKS_UNKNOWN', about, text)] };
  }
}

async function* createEmptyByteStream(): AsyncGenerator<Uint8Array, void> {}

/** Returns the problems of the seals, then notes about who committed the blocks. */
function listValidatorSealFindings(node: string, files: readonly VerifiedRecord[], consensus: Consensus): Finding[] {
  const unchecked = files.map(({ record, seals }) => ({
    record,
    seals,
    problems: [] as ChainProblem[],
    moreProblems: 0,
  }));
  const { reports, ranges } = verifySeals(unchecked, consensus, true);
  const findings = reports.flatMap(({ record, problems }) =>
    problems.map((problem) => toBlockFindingOrRethrow(record, toSealError(problem))),
  );
  const notes = describeCommittedRanges(ranges).map((line) =>
    createNote('BLOCKS_COMMITTED', node, `${node}: ${line.trim()}`),
  );
  if (consensus.unchecked !== undefined && files.some(({ record }) => hasBftBlocks(record))) {
    const text = `${node}: the blocks’ signatures are not checked: ${consensus.unchecked}`;
    notes.push({ level: 'note', code: 'SEALS_NOT_CHECKED', about: node, text });
  }
  return [...findings, ...notes];
}
