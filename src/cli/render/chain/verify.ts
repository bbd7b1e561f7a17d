import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { formatTable } from '#features/shared/format.ts';
import { describeCommittedRanges } from '#features/verify/committed-ranges.ts';
import type { ChainFilesResult, VerifiedChainFile } from '#features/verify/verify-chain-files.ts';
import type { ChainProblem, FirstBlock } from '#protocols/ethereum/report.ts';

const formatBlockCount = (count: number): string => formatCount(count, 'block');

/** Without `isVerbose`, only the files that are not verified are listed. */
export function formatChainVerificationReport(result: ChainFilesResult, isVerbose: boolean): string[] {
  const { status, files, totals, expected, ranges = [] } = result;
  const last = files.at(-1)?.last;
  const rules = Object.entries(totals.rules).map(([rule, blocks]) => `${rule} (${formatBlockCount(blocks)})`);
  const uncovered = `${formatCount(totals.unchecked, 'part')} of blocks, in a format that is not known`;
  return [
    formatVerdict(result),
    ...files.filter((file) => isVerbose || file.status !== 'proven').flatMap(formatFileVerificationResult),
    ...formatTable([
      ['first block', formatFirstBlock(files[0]?.first, expected.after)],
      ['last block', last === undefined ? 'unknown' : `${last.number}, ${last.hash}`],
      ...(isVerbose ? [['block hashes', rules.join(', ') || 'nothing']] : []),
      ...(totals.unchecked === 0 ? [] : [['not checked', uncovered]]),
    ]),
    ...describeCommittedRanges(ranges),
    ...formatUncheckedSealWarnings(result),
    ...(status === 'violated' ? ['Get a damaged or missing file again, and give only the files of one chain.'] : []),
  ];
}

function formatVerdict({ status, files, totals }: ChainFilesResult): string {
  const all = formatCount(files.length, 'file');
  const some = `${files.filter((file) => file.status === status).length} of ${all}`;
  return {
    proven: `Verified ${formatBlockCount(totals.blocks)} in ${all} (${formatBytes(totals.bytes)} read).`,
    violated: `FAILED: problems in ${some}.`,
    unknown: `UNKNOWN: could not verify ${some}.`,
  }[status];
}

const FILE_LABELS = { proven: 'verified', violated: 'failed  ', unknown: 'unknown ' } as const;

function formatFileVerificationResult(verified: VerifiedChainFile): string[] {
  const { file, status, first, last, blocks, transactions, problems, moreProblems } = verified;
  const range = first === undefined || last === undefined ? '' : `  blocks ${first.number} to ${last.number}`;
  return [
    `${FILE_LABELS[status]}  ${file}${range}, ${formatBlockCount(blocks)}, ${formatCount(transactions, 'transaction')}`,
    ...problems.map((problem) => `          ${formatProblem(problem)}`),
    ...(moreProblems === 0 ? [] : [`          and ${moreProblems} more`]),
  ];
}

function formatProblem({ error, text, block, offset }: ChainProblem): string {
  const where = [
    ...(block === undefined ? [] : [`block ${block}`]),
    ...(offset === undefined ? [] : [`byte ${offset}`]),
  ].join(', ');
  return `${error}: ${where === '' ? '' : `${where}: `}${text}`;
}

/** The first block and its parent. Says if the parent was not checked. */
function formatFirstBlock(first: FirstBlock | undefined, expectedParentHash: string | undefined): string {
  if (first === undefined) return 'unknown';
  const { number, hash, parentHash } = first;
  const how = expectedParentHash === parentHash ? 'as expected' : 'not in these files, so not checked';
  const parent = number === 0 ? '' : `; its parent is ${parentHash} (${how})`;
  return `${number}, ${hash}${parent}`;
}

/** Warns of blocks whose validator signatures (seals) were not checked: forged ones would still pass verification. */
function formatUncheckedSealWarnings({
  uncheckedSeals,
  unsealedBlocks,
  ranges,
  whyUnchecked,
}: ChainFilesResult): string[] {
  const why = whyUnchecked === undefined ? '' : `: ${whyUnchecked}`;
  const hint = ranges === undefined ? ': add `--genesis FILE`' : why;
  const unchecked = `Not checked: the validators’ signatures on ${formatBlockCount(uncheckedSeals)}${hint}`;
  const unsealed = `Not checked: who made ${formatBlockCount(unsealedBlocks)}${why}`;
  return [...(uncheckedSeals === 0 ? [] : [unchecked]), ...(unsealedBlocks === 0 ? [] : [unsealed])];
}
