import { formatBytes, formatTable } from '../../../features/shared/format.ts';
import {
  type ChainStatus,
  getChainStatus,
  type HistoryExpectation,
  type HistoryProblem,
  resolveLastBlockHash,
} from '../../../protocols/ethereum/history.ts';
import type { ChainFileReport, ChainProblem } from '../../../protocols/ethereum/report.ts';
import type { CommittedRange } from '../../../protocols/ethereum/seals/verify-seals.ts';
import { committedText, neverSealed } from './seals.ts';

export interface ChainVerified {
  readonly reports: readonly ChainFileReport[];
  readonly problems: readonly HistoryProblem[];
  readonly status: ChainStatus;
  readonly expected: HistoryExpectation;
  /** Only if seals were checked. */
  readonly ranges?: readonly CommittedRange[];
}

/** The history for programs: both ends, totals, and each file with its problems. */
export function chainNouns({ reports, problems, status, expected, ranges }: ChainVerified): Record<string, unknown> {
  const files = reports.map((report, at) => ({
    file: report.file,
    compression: report.compression,
    bytes: report.bytes,
    blocks: report.blocks,
    transactions: report.transactions,
    unchecked: report.unchecked,
    rules: report.rules,
    first: report.first ?? null,
    last: lastOf(report, reports[at + 1]?.first?.parentHash ?? expected.head),
    problems: problemsOf(report, problems),
    moreProblems: report.moreProblems,
  }));
  const sum = (of: (report: ChainFileReport) => number) => reports.reduce((all, report) => all + of(report), 0);
  return {
    status,
    first: files[0]?.first ?? null,
    last: files.at(-1)?.last ?? null,
    blocks: sum((each) => each.blocks),
    transactions: sum((each) => each.transactions),
    bytes: sum((each) => each.bytes),
    rules: rulesOf(reports),
    uncheckedSeals: uncheckedSeals(rulesOf(reports), ranges),
    ...(ranges && { committed: ranges.map((range) => ({ ...range, never: neverSealed(range) })) }),
    files,
  };
}

const lastOf = ({ last }: ChainFileReport, told: string | undefined) =>
  last === undefined ? null : { number: last.number, hash: resolveLastBlockHash(last, told) };

const problemsOf = (report: ChainFileReport, problems: readonly HistoryProblem[]): ChainProblem[] => [
  ...report.problems,
  ...problems.filter(({ file }) => file === report.file).map(({ file: _, ...problem }) => problem),
];

function rulesOf(reports: readonly ChainFileReport[]): Record<string, number> {
  const rules: Record<string, number> = {};
  for (const report of reports) {
    for (const [rule, blocks] of Object.entries(report.rules)) rules[rule] = (rules[rule] ?? 0) + blocks;
  }
  return rules;
}

const WORDS = { proven: 'PROVEN', violated: 'VIOLATED', unknown: 'UNKNOWN' } as const;

export function chainText(verified: ChainVerified): string[] {
  const { reports, problems, status, expected } = verified;
  const blocks = reports.reduce((sum, report) => sum + report.blocks, 0);
  const bytes = reports.reduce((sum, report) => sum + report.bytes, 0);
  const last = reports.at(-1);
  return [
    ...reports.flatMap((report) => fileText(report, problemsOf(report, problems))),
    '',
    ...formatTable([
      ['first', firstText(reports[0], expected.after)],
      [
        'last',
        last?.last === undefined ? 'unknown' : `${last.last.number}, ${resolveLastBlockHash(last.last, expected.head)}`,
      ],
      ['hashed by', rulesText(rulesOf(reports))],
      ...uncheckedText(reports),
    ]),
    ...committedText(verified.ranges ?? []),
    ...sealsText(uncheckedSeals(rulesOf(reports), verified.ranges)),
    ...unsealedText(verified),
    `${WORDS[status]}: ${blocks} blocks in ${reports.length} ${reports.length === 1 ? 'file' : 'files'} (${formatBytes(bytes)} read)`,
  ];
}

const FILE_WORDS = { proven: 'proven ', violated: 'damaged', unknown: 'unknown' } as const;

function fileText(report: ChainFileReport, problems: readonly ChainProblem[]): string[] {
  const { file, first, last, blocks, transactions, moreProblems } = report;
  const range = first === undefined || last === undefined ? '' : `  ${first.number} to ${last.number}`;
  return [
    `${FILE_WORDS[getChainStatus(problems)]}  ${file}${range}, ${blocks} blocks, ${transactions} transactions`,
    ...problems.map((problem) => `         ${problemText(problem)}`),
    ...(moreProblems === 0 ? [] : [`         and ${moreProblems} more`]),
  ];
}

function problemText({ error, text, block, offset }: ChainProblem): string {
  const where = [
    ...(block === undefined ? [] : [`block ${block}`]),
    ...(offset === undefined ? [] : [`byte ${offset}`]),
  ].join(', ');
  return `${error}: ${where === '' ? '' : `${where}: `}${text}`;
}

/** The first block, and its parent. Says if the parent was not checked. */
function firstText(report: ChainFileReport | undefined, after: string | undefined): string {
  if (report?.first === undefined) return 'unknown';
  const { number, hash, parentHash } = report.first;
  const parent = number === 0 ? '' : after === parentHash ? `, after ${after}` : `, after ${parentHash} (not checked)`;
  return `${number}, ${hash}${parent}`;
}

const rulesText = (rules: Readonly<Record<string, number>>): string =>
  Object.entries(rules)
    .map(([rule, blocks]) => `${rule} (${blocks} blocks)`)
    .join(', ') || 'nothing';

function uncheckedText(reports: readonly ChainFileReport[]): string[][] {
  const unchecked = reports.reduce((sum, report) => sum + report.unchecked, 0);
  return unchecked === 0 ? [] : [['not checked', `${unchecked} items that no known field of a header commits to`]];
}

/** Forged committed seals of a BFT chain do not change the verdict, so this must be shown. */
function sealsText(sealed: number): string[] {
  return sealed === 0 ? [] : [`Not checked: the validators’ committed seals in ${sealed} blocks, which no hash covers`];
}

/** With the genesis of Raft, or of proof of work or of stake, blocks are proven without any seal. */
function unsealedText({ reports, ranges, status }: ChainVerified): string[] {
  if (ranges?.length !== 0 || status !== 'proven') return [];
  const blocks = reports.reduce((sum, report) => sum + report.blocks, reports[0]?.first?.number === 0 ? -1 : 0);
  if (blocks === 0) return [];
  return [`Not checked: who made ${blocks} blocks. They have no seals, and the genesis names no QBFT, IBFT or Clique`];
}

/** Blocks whose seals were not held against validators. */
const uncheckedSeals = (
  rules: Readonly<Record<string, number>>,
  ranges: readonly CommittedRange[] | undefined,
): number =>
  ranges === undefined
    ? sealedBlocks(rules)
    : ranges.reduce((sum, { validators, from, to }) => sum + (validators === null ? to - from + 1 : 0), 0);

const sealedBlocks = (rules: Readonly<Record<string, number>>): number =>
  BFT.reduce((sum, rule) => sum + (rules[rule] ?? 0), 0);

const BFT = ['ibft', 'qbft', 'ibft2'] as const;
