import type { ChainRecord } from '#core/chain/chain.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import type { VerifiedRange } from '#protocols/ethereum/export-range.ts';
import { getChainFileKey } from '../layout/layout.ts';

/** Compares a record with the blocks in its file. The blocks themselves are verified separately. */
export function verifyRecordAgainstBlocks(
  { node, file, start, end, transactions }: ChainRecord,
  blocks: VerifiedRange,
): Finding[] {
  const compared: readonly (readonly [what: string, recorded: string | number, actual: string | number])[] = [
    [`hash of block ${start.number}`, start.hash, blocks.start.hash],
    [`parent of block ${start.number}`, start.parentHash, blocks.start.parentHash],
    [`parent of block ${end.number}`, end.parentHash, blocks.end.parentHash],
    ['number of transactions', transactions, blocks.transactions],
    ['size of the blocks', file.blockBytes, blocks.blockBytes],
  ];
  const wrong = compared
    .filter(([, recorded, actual]) => recorded !== actual)
    .map(([what, recorded, actual]) => `${what} is ${actual}, not ${recorded}`);
  if (wrong.length === 0) return [];
  const key = getChainFileKey(node, file.name);
  return [createViolation('RECORD_WRONG', key, `the record of ${key} contradicts its blocks: ${wrong.join('; ')}`)];
}
