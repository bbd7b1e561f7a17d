import type { RuleChoice } from '#protocols/ethereum/blocks/hash-rules.ts';
import type { InputFile } from '#protocols/ethereum/files/parts.ts';
import { assertNoDamagedFileIsSplitPart } from '#protocols/ethereum/files/split-files.ts';
import {
  findHistoryProblems,
  getChainStatus,
  type HistoryExpectation,
  type HistoryProblem,
  type HistoryVerdict,
  resolveLastBlockHash,
  sortByFirstBlock,
} from '#protocols/ethereum/history.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';
import { findGenesisProblems } from '#protocols/ethereum/seals/verify-genesis.ts';
import { type CommittedRange, type SealVerification, verifySeals } from '#protocols/ethereum/seals/verify-seals.ts';
import type { BaseContext } from '../shared/context.ts';
import { type BlockTotals, sumBlockTotals } from './block-totals.ts';
import { type Genesis, readGenesis } from './genesis.ts';
import {
  listChecksumProblems,
  readBlocksOfNamedFile,
  resolveInputFiles,
  separateChecksumLists,
} from './input-files.ts';
import { type TrackFiles, verifyFilesInThreads } from './threads.ts';

export interface ChainFilesRequest {
  /** Exports, archives, checksum lists or folders of them, in any order. */
  readonly files: readonly string[];
  /** What the caller expects of the block history, such as its last hash. Hashes are lower case, with `0x`. */
  readonly expected?: HistoryExpectation;
  /** The network's genesis file. With it, the validators' seals are checked too. */
  readonly genesis?: string;
  readonly rule?: RuleChoice;
  readonly trackFiles?: TrackFiles;
}

/** The result for one exported file. `problems` also has gaps between files and mismatches with checksum lists. */
export interface VerifiedChainFile extends Omit<ChainFileReport, 'last'> {
  readonly status: HistoryVerdict;
  readonly last: { readonly number: number; readonly hash: string } | undefined;
}

export interface ChainFilesResult {
  /** `unknown`: the last hash is ambiguous, or a file cannot be decompressed. */
  readonly status: HistoryVerdict;
  /** In the order of their blocks. */
  readonly files: readonly VerifiedChainFile[];
  readonly totals: BlockTotals;
  readonly expected: HistoryExpectation;
  /** Block ranges, each with the validators that signed its blocks. Undefined if signatures were not checked. */
  readonly ranges: readonly CommittedRange[] | undefined;
  /** The number of blocks whose committed seals were not checked against known validators. */
  readonly uncheckedSeals: number;
  /** The number of valid blocks without any seal, as with Raft, proof of work or proof of stake. */
  readonly unsealedBlocks: number;
  /** Why no seal can be checked with this genesis. */
  readonly whyUnchecked?: string | undefined;
}

/** Verifies files that an Ethereum client has exported, as one history. Needs no vault and no network. */
export async function verifyChainFiles(ctx: BaseContext, request: ChainFilesRequest): Promise<ChainFilesResult> {
  const { expected = {}, rule = 'auto' } = request;
  const { files, lists } = await separateChecksumLists(await resolveInputFiles(ctx, request.files));
  const genesis =
    request.genesis === undefined ? undefined : await readGenesis(ctx.resolvePath(request.genesis), request.genesis);
  const task = { rule, hash: lists.length > 0, ...(genesis && { consensus: genesis.consensus }) };
  const sorted = sortByFirstBlock(await verifyFilesInThreads(ctx, files, task, request.trackFiles));
  assertNoDamagedFileIsSplitPart(sorted);
  const problems = [...listChecksumProblems(lists, files, sorted), ...findHistoryProblems(sorted, expected)];
  const leadsToExpectedHead = expected.head !== undefined && problems.length === 0;
  const { reports, ranges } =
    genesis === undefined
      ? { reports: sorted }
      : await verifyAgainstGenesis(files, sorted, genesis, leadsToExpectedHead);
  const status = getChainStatus([...problems, ...reports.flatMap((report) => report.problems)]);
  const totals = sumBlockTotals(reports);
  const genesisBlocks = reports[0]?.first?.number === 0 ? 1 : 0;
  const whyUnchecked = genesis?.consensus.unchecked;
  const uncheckedSeals = countUncheckedSeals(totals, whyUnchecked === undefined ? ranges : undefined);
  return {
    status,
    files: reports.map((report, at) =>
      toVerifiedFile(report, problems, reports[at + 1]?.first?.parentHash ?? expected.head),
    ),
    totals,
    expected,
    ranges,
    uncheckedSeals,
    whyUnchecked,
    unsealedBlocks:
      ranges?.length === 0 && uncheckedSeals === 0 && status === 'proven' ? totals.blocks - genesisBlocks : 0,
  };
}

/** Checks block 0 and the seals. The result has no `ranges` if the genesis belongs to another chain. */
async function verifyAgainstGenesis(
  files: readonly InputFile[],
  reports: readonly ChainFileReport[],
  { genesis, consensus }: Genesis,
  leadsToExpectedHead: boolean,
): Promise<Partial<SealVerification> & Pick<SealVerification, 'reports'>> {
  const [first, ...rest] = reports;
  if (first?.first?.number === 0) {
    const differing = await findGenesisProblems(genesis, readBlocksOfNamedFile(files, first.file));
    if (differing.length > 0) return { reports: [{ ...first, problems: [...differing, ...first.problems] }, ...rest] };
  }
  return verifySeals(reports, consensus, leadsToExpectedHead);
}

/** `expectedLastBlockHash` selects among the possible hashes of the file's last block. */
function toVerifiedFile(
  report: ChainFileReport,
  historyProblems: readonly HistoryProblem[],
  expectedLastBlockHash: string | undefined,
): VerifiedChainFile {
  const problems = [
    ...report.problems,
    ...historyProblems.filter(({ file }) => file === report.file).map(({ file: _, ...problem }) => problem),
  ];
  const last = report.last && {
    number: report.last.number,
    hash: resolveLastBlockHash(report.last, expectedLastBlockHash),
  };
  return { ...report, status: getChainStatus(problems), problems, last };
}

const BFT_RULES = ['ibft', 'qbft', 'ibft2'] as const;

const countUncheckedSeals = ({ rules }: BlockTotals, ranges: readonly CommittedRange[] | undefined): number =>
  ranges === undefined
    ? BFT_RULES.reduce((sum, rule) => sum + (rules[rule] ?? 0), 0)
    : ranges.reduce((sum, { validators, from, to }) => sum + (validators === null ? to - from + 1 : 0), 0);
