import type { CommittedRange } from '#protocols/ethereum/seals/verify-seals.ts';

/** The validators of a range that sealed none of its blocks. */
export const listNonSigners = ({ validators, sealed }: CommittedRange): string[] =>
  (validators ?? []).filter((validator) => sealed[validator] === undefined);

/** Describes who committed the blocks, and which validators never did. */
export const describeCommittedRanges = (ranges: readonly CommittedRange[]): string[] =>
  ranges.flatMap((range) => {
    const never = listNonSigners(range);
    const blocks = `blocks ${range.from} to ${range.to} (${range.protocol})`;
    return [
      `${blocks}: ${describeCommitters(range)}`,
      ...(never.length === 0 ? [] : [`  never signed: ${never.join(', ')}`]),
    ];
  });

function describeCommitters({ protocol, validators, quorum, least, most, byContract }: CommittedRange): string {
  if (byContract) {
    return `signed by ${formatRange(least, most)} keys each; not checked whether they are validators: a contract names them`;
  }
  if (validators === null) return `signed by ${formatRange(least, most)} keys each; the validators are unknown`;
  if (protocol === 'clique') return `each is signed by an authorized validator (${validators.length} in all)`;
  return `signed by ${formatRange(least, most)} of ${validators.length} validators (${quorum} needed)`;
}

const formatRange = (minCount: number, maxCount: number): string =>
  minCount === maxCount ? String(maxCount) : `${minCount} to ${maxCount}`;
