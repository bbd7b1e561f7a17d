import { basename } from 'node:path';
import { formatCount } from '#core/text/format-count.ts';
import { ChainBroken, describeUncertainHash, HashRuleUnclear } from './errors.ts';
import type { ChainFileReport, ChainProblem } from './report.ts';

/** Expectations for all files together. */
export interface HistoryExpectation {
  /** Hash of the block before the first file. */
  readonly after?: string;
  /** Hash of the last block of the last file. */
  readonly head?: string;
}

/** A problem with how a file fits into the chain's history, such as a gap before it. */
export interface HistoryProblem extends ChainProblem {
  readonly file: string;
}

/** Sorts the files by their blocks. If the blocks of a file are unknown, keeps the given order. */
export const sortByFirstBlock = (reports: readonly ChainFileReport[]): readonly ChainFileReport[] =>
  reports.every(({ first }) => first !== undefined)
    ? reports.toSorted((a, b) => (a.first?.number ?? 0) - (b.first?.number ?? 0))
    : reports;

/** Compares the sorted files with each other, with their names and with the expectations. */
export function findHistoryProblems(
  reports: readonly ChainFileReport[],
  { after: expectedParentHash, head }: HistoryExpectation,
): HistoryProblem[] {
  return reports.flatMap((report, position) => {
    const before = reports[position - 1];
    const errors = [
      ...findFileNameRangeMismatch(report),
      ...(before === undefined
        ? findFirstParentHashMismatch(report, expectedParentHash)
        : findBreakBetweenFiles(before, report)),
      ...(position === reports.length - 1 ? findHeadProblems(report, head) : []),
    ];
    return errors.map(({ name, message }) => ({ file: report.file, error: name, text: message }));
  });
}

/** Ledgerhold and Kaleido both put the block range in the file name. */
const RANGE = /-block-(\d+)-(\d+)[^/]*\.rlp/;

function findFileNameRangeMismatch({ file, first, last }: ChainFileReport): ChainBroken[] {
  const [, start, end] = RANGE.exec(basename(file)) ?? [];
  if (start === undefined || first === undefined || last === undefined) return [];
  if (first.number === Number(start) && last.number === Number(end)) return [];
  return [new ChainBroken(`its name says blocks ${start} to ${end}, but it has ${first.number} to ${last.number}`)];
}

function findFirstParentHashMismatch(
  { first }: ChainFileReport,
  expectedParentHash: string | undefined,
): ChainBroken[] {
  if (expectedParentHash === undefined || first === undefined || first.parentHash === expectedParentHash) return [];
  return [new ChainBroken(`its first block, ${first.number}, follows ${first.parentHash}, not ${expectedParentHash}`)];
}

function findBreakBetweenFiles(
  { file, last }: ChainFileReport,
  { first }: ChainFileReport,
): (ChainBroken | HashRuleUnclear)[] {
  // An unreadable first or last block is already a problem in that file's own report.
  if (last === undefined || first === undefined) return [];
  if (first.number !== last.number + 1) {
    const missing = first.number - last.number - 1;
    const gap = missing > 0 ? `${formatCount(missing, 'block is', 'blocks are')} missing before it: ` : '';
    return [new ChainBroken(`${gap}it begins with block ${first.number}, but ${file} ends with block ${last.number}`)];
  }
  if (last.hashes.some(({ hash }) => hash === first.parentHash)) return [];
  if (last.unclear) return [new HashRuleUnclear(describeUncertainHash(last.number))];
  const before = `block ${last.number}, the last of ${file}, is ${last.hash}`;
  return [new ChainBroken(`its first block, ${first.number}, follows ${first.parentHash}, but ${before}`)];
}

function findHeadProblems({ last }: ChainFileReport, head: string | undefined): (ChainBroken | HashRuleUnclear)[] {
  if (last === undefined) return [];
  if (head === undefined) return last.unclear ? [new HashRuleUnclear(describeUncertainHash(last.number))] : [];
  if (last.hashes.some(({ hash }) => hash === head)) return [];
  return [new ChainBroken(`its last block, ${last.number}, is ${last.hash}, not ${head}`)];
}

export type HistoryVerdict = 'proven' | 'violated' | 'unknown';

/** Errors that mean the result could not be determined, not that the data is invalid. */
const UNKNOWN: ReadonlySet<string> = new Set(['HashRuleUnclear', 'ValidatorsUnknown', 'WindowTooLarge']);

export function getChainStatus(problems: readonly ChainProblem[]): HistoryVerdict {
  if (problems.some(({ error }) => !UNKNOWN.has(error))) return 'violated';
  return problems.length > 0 ? 'unknown' : 'proven';
}

/** Returns the candidate hash of a file's last block that matches the expected hash, or else the most likely one. */
export function resolveLastBlockHash(last: NonNullable<ChainFileReport['last']>, expected: string | undefined): string {
  return last.hashes.find(({ hash }) => hash === expected)?.hash ?? last.hash;
}
