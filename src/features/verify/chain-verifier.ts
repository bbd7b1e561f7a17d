import { isChainNode } from '#config/order.ts';
import { type ChainRecord, getEndBlock, hasBftBlocks } from '#core/chain/chain.ts';
import type { ValidatorState } from '#core/chain/validator-state.ts';
import { LedgerholdError } from '#core/errors.ts';
import { CheckpointMismatch, type VerifiedBlocks } from '#core/members/copy-checkpoint.ts';
import type { Sha256 } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { createNote, createUnknownFinding, createViolation, type Finding } from '#core/verify/proof.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createPeekableStream } from '#io/streams/peekable-stream.ts';
import type { ChainProblem } from '#protocols/ethereum/report.ts';
import { describeBlockZero } from '#protocols/ethereum/restore/genesis-check.ts';
import type { Consensus } from '#protocols/ethereum/seals/consensus.ts';
import { OtherGenesis, toSealError } from '#protocols/ethereum/seals/errors.ts';
import { pickUsedRules } from '#protocols/ethereum/seals/used-rules.ts';
import { verifySeals } from '#protocols/ethereum/seals/verify-seals.ts';
import { forwardVault } from '#vault/access/forward.ts';
import type { BlocksVerdict } from '#vault/chain/block-evidence.ts';
import { openChainFile } from '#vault/chain/file.ts';
import type { BlocksRequest, BlocksVerifier } from '#vault/chain/verify-files.ts';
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
import type { SavedBlocks } from './saved-progress.ts';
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
  saved?: SavedBlocks,
): BlocksVerifier {
  // Cached, so that an invalid config gives one warning for all chains.
  const findConfig = memoizeFirstCall(async () => findConfigOrWarn(ctx));

  return async (request) => {
    const { node, records, storedGenesis, earlier } = request;
    const canonical = dropOrphanedRecords(records);
    const [first] = canonical;
    const head = getEndBlock(canonical.at(-1)) ?? earlier?.head;
    if (head === undefined) return { findings: [] };

    let isFromVault = false;
    const useStored = async () => {
      isFromVault = true;
      return storedGenesis;
    };
    await using opened = first?.start.number === 0 ? openFirstFile(vault, first) : undefined;
    const { rules, findings: genesisFindings } = await readSealRules(node, first, opened?.blocks, async () => {
      return geneses.get(node) ?? findGenesis(await findConfig(), request, useStored);
    });
    if (earlier !== undefined) assertContinuesBlocks(node, earlier, first, rules);

    const fileOptions = { vault, consensus: rules?.consensus, trackFiles, opened, saved };
    const verified = await verifyChainFilesAgainstRecords(ctx, records, fileOptions);
    const intact = new Set(verified.filter(({ isIntact }) => isIntact).map(({ record }) => record));
    const blockFindings = verified.flatMap((each) => each.findings);
    const findings = [...genesisFindings, ...blockFindings];
    const scope = { node, from: first?.start.number ?? head.number + 1 };
    // A wrong file on the command line says nothing about the backup. One in the config would be used by a restore.
    onVerdict?.({ ...scope, subject: 'blocks', findings: geneses.has(node) ? blockFindings : findings });
    // Seals are not checked if any block is invalid, because they would prove nothing.
    if (findings.length > 0) return { findings, intact };
    if (rules === undefined) return { findings, intact, blocks: { head, seals: null } };

    const included = new Set(canonical);
    const sealed = verifyValidatorSeals(
      request,
      verified.filter(({ record }) => included.has(record)),
      rules,
      head.number,
    );
    onVerdict?.({ ...scope, subject: 'seals', findings: sealed.findings });
    if (isFromVault && sealed.findings.length > 0) sealed.findings.push(noteStoredGenesis(node));

    // Without the blocks from 0 on, the validator set may be unknown, so `unknown` findings become mere notes.
    const lacksOlderBlocks = scope.from > 0 && earlier === undefined;
    if (lacksOlderBlocks) return { findings: sealed.findings.map(downgradeUnknownToNote), intact };
    return { findings: sealed.findings, intact, blocks: { head, seals: sealed.seals } };
  };
}

/** Block 0 is compared with the genesis before any file is verified. Both steps share one download. */
function openFirstFile(vault: Vault, record: ChainRecord) {
  const stream = createPeekableStream(() => vault.read(getRecordChainFileKey(record)));
  const { blocks } = openChainFile({ ...forwardVault(vault), read: () => stream.peek() }, record.node, record.file);

  return { ...stream, record, blocks };
}

/** Throws `CheckpointMismatch` unless the next file follows the verified blocks, and the genesis is the same for those. */
function assertContinuesBlocks(
  node: string,
  earlier: VerifiedBlocks,
  next: ChainRecord | undefined,
  rules: SealRules | undefined,
): void {
  const { head, seals } = earlier;
  const isSameGenesis =
    seals === null ? rules === undefined : seals.genesis === (rules && hashUsedRules(rules, head.number, seals.state));
  if (!isSameGenesis) throw new CheckpointMismatch(`the genesis of ${node} has changed`);

  const isOtherBranch = next !== undefined && next.start.parentHash !== earlier.head.hash;
  if (isOtherBranch)
    throw new CheckpointMismatch(`the new blocks of ${node} do not follow its block ${earlier.head.number}`);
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

interface SealRules {
  readonly consensus: Consensus;
  readonly blockZero: string;
}

/** Covers all that the check of the blocks up to this one has taken from the genesis, and nothing else. */
const hashUsedRules = ({ consensus, blockZero }: SealRules, block: number, state: ValidatorState): Sha256 =>
  sha256(Buffer.from(JSON.stringify([blockZero, pickUsedRules(consensus, block, state)])));

interface SealRulesLookup {
  /** Absent if the chain's genesis is unknown or unusable. */
  readonly rules?: SealRules;
  /** Why the genesis cannot be used, such as that it belongs to another chain. */
  readonly findings: readonly Finding[];
}

type Blocks = AsyncIterable<Uint8Array>;

async function findGenesis(
  source: LoadedConfig | undefined,
  { node, network }: BlocksRequest,
  readStored: () => Promise<string | undefined>,
): Promise<Genesis | undefined> {
  const file = source?.config.nodes.filter(isChainNode).find(({ name }) => name === node)?.restore?.genesis;
  if (source !== undefined && source.config.network === network && file !== undefined)
    return readConfiguredGenesis(source, file, readStored);
  const stored = await readStored();
  return stored === undefined ? undefined : parseGenesis(stored);
}

/** Compares the genesis with block 0, if that is among the blocks to read, and turns errors into findings. */
async function readSealRules(
  node: string,
  first: ChainRecord | undefined,
  blocksFromZero: Blocks | undefined,
  readGenesis: () => Promise<Genesis | undefined>,
): Promise<SealRulesLookup> {
  try {
    const found = await readGenesis();
    if (found === undefined) return { findings: [] };

    const consensus = blocksFromZero ? await readVerifiedConsensus(found, blocksFromZero) : found.consensus;
    return { findings: [], rules: { consensus, blockZero: describeBlockZero(found.genesis) } };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const about = first === undefined ? node : getRecordChainFileKey(first);
    if (error instanceof OtherGenesis)
      return { findings: [createViolation('BLOCKS_WRONG', about, `${about}: ${error.message}`)] };
    const text = `${node}: the blocks’ signatures are not checked: ${error.message}`;
    return { findings: [createUnknownFinding('BLOCKS_UNKNOWN', about, text)] };
  }
}

/** Returns the problems of the seals, then notes about who committed the blocks. */
function verifyValidatorSeals(
  { node, earlier }: BlocksRequest,
  files: readonly VerifiedRecord[],
  rules: SealRules,
  head: number,
): { readonly findings: Finding[]; readonly seals: VerifiedBlocks['seals'] } {
  const { consensus } = rules;
  const before = earlier?.seals;
  const unchecked = files.map(({ record, seals }) => ({
    record,
    seals,
    problems: [] as ChainProblem[],
    moreProblems: 0,
  }));
  const { reports, ranges, state } = verifySeals(unchecked, consensus, true, before?.state, before?.ranges);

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

  return { findings: [...findings, ...notes], seals: { genesis: hashUsedRules(rules, head, state), state, ranges } };
}
