import type { CommittedRange } from '../../../protocols/ethereum/seals/verify-seals.ts';

export const neverSealed = ({ validators, sealed }: CommittedRange): string[] =>
  (validators ?? []).filter((validator) => sealed[validator] === undefined);

/** Who committed the blocks, and which validators never did. */
export const committedText = (ranges: readonly CommittedRange[]): string[] =>
  ranges.flatMap((range) => {
    const never = neverSealed(range);
    const blocks = `blocks ${range.from} to ${range.to} (${range.protocol})`;
    return [`${blocks}: ${committers(range)}`, ...(never.length === 0 ? [] : [`  never signed: ${never.join(', ')}`])];
  });

function committers({ protocol, validators, quorum, least, most, byContract }: CommittedRange): string {
  if (byContract) {
    return `sealed by ${span(least, most)} keys each; not checked whether they are validators: a contract names them`;
  }
  if (validators === null) return `sealed by ${span(least, most)} keys each; the validators are unknown`;
  if (protocol === 'clique') return `each sealed by one of ${validators.length} signers`;
  return `committed by ${span(least, most)} of ${validators.length} validators; ${quorum} must`;
}

const span = (least: number, most: number): string => (least === most ? String(most) : `${least} to ${most}`);
